using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>One call as its client saw it. The checks know nothing else about the cluster's data.</summary>
/// <param name="name">The client and the number of the call, such as <c>c1.7</c>.</param>
/// <param name="member">The position of the called server among the hosts.</param>
/// <param name="path">The gRPC method.</param>
internal sealed class Exchange(string name, int member, string path)
{
    public string Name => name;

    public int Member { get; } = member;

    /// <summary>The id of the server that has taken the call. An operator may give a host another one.</summary>
    public int Server { get; set; } = member + 1;

    public string Path => path;

    /// <summary>Who calls; null: somebody without a token or a certificate.</summary>
    public Login? Login { get; init; }

    public bool RequiresLeader { get; init; }

    /// <summary>Whether the member knew a leader when it took the request, which may have waited.</summary>
    public bool HadLeader { get; set; }

    public List<Timed> Requests { get; } = [];

    /// <summary>The responses, with the times at which they arrived.</summary>
    public List<Timed> Responses { get; } = [];

    public long EndedTicks { get; set; } = long.MaxValue;

    /// <summary>When the server ended the call. It may go on long after the client has given up.</summary>
    public long ServedUntilTicks { get; set; } = long.MaxValue;

    /// <summary>Whether the seed had told the server to stop by then, or had removed it.</summary>
    public bool WasMemberLeaving { get; set; }

    public bool HasEnded => EndedTicks != long.MaxValue;

    /// <summary>Why the call has failed; null if it has not.</summary>
    public EtcdError? Error { get; set; }

    /// <summary>Whether no server has taken the call, so that it certainly had no effect.</summary>
    public bool FoundNoServer { get; set; }

    /// <summary>Whether etcd's Go client repeats the call even if it is a write. It must have had no effect.</summary>
    public bool WasNotBegun => FoundNoServer
        || Error is { Code: (int)GrpcStatus.Unavailable, Text: "there is no connection available" };

    /// <summary>Whether the server knew that all members are upgraded; null if it learnt that meanwhile.</summary>
    public bool? WasUpgraded { get; set; } = true;

    /// <summary>Tells the clusters of a run apart; null if the server may not know its cluster's id yet.</summary>
    public ulong? Cluster { get; set; } = 0;

    /// <summary>Stands for the run of the server that has taken the call.</summary>
    public object? Process { get; set; }

    /// <summary>How many snapshots the member had received when the call began, and when it last answered.</summary>
    public (int Before, int After) Snapshots { get; set; }

    /// <summary>The revision up to which the member had applied the log when it last answered.</summary>
    public long AppliedRevision { get; set; } = long.MaxValue;

    /// <summary>The shortages that faults have caused on the member's machine, at any time of the run.</summary>
    public IReadOnlyList<Shortage> Shortages { get; set; } = [];

    public long CalledTicks => Requests[0].Ticks;

    public IMessage Request => Requests[0].Message;

    /// <summary>The response of a unary call that has succeeded; otherwise null.</summary>
    public IMessage? Response => HasEnded && Error is null && Responses.Count > 0 ? Responses[0].Message : null;

    /// <summary>Whether the client does not know what the call has done.</summary>
    public bool IsUnknown => !HasEnded || LacksResponse || Error?.Text == EtcdError.NotForLearner.Text
        || (GrpcStatus?)Error?.Code is GrpcStatus.Unavailable or GrpcStatus.Cancelled or GrpcStatus.DeadlineExceeded;

    /// <summary>Whether the member has applied a write, and has had no memory for its response.</summary>
    public bool LacksResponse =>
        Error?.Code == (int)GrpcStatus.Unknown && Request is TxnRequest or DeleteRangeRequest;

    /// <summary>Whether the member has refused the call for lack of memory or space.</summary>
    public bool IsRefused => Error?.Code == (int)GrpcStatus.ResourceExhausted;

    /// <summary>A request of somebody who is no client. Its outcome is unknown.</summary>
    public static Exchange Unobserved(string name, Timed request) => new(name, 0, MethodPaths.Of(request.Message))
    {
        Login = Login.Root,
        Requests = { request },
        EndedTicks = request.Ticks + 1,
        Error = new EtcdError((int)GrpcStatus.Unavailable, "not observed"),
    };

    public override string ToString() =>
        $"{name} {CallText.Of(Request)} at n{Member + 1}{(Login is null ? "" : $" as {Login.User}")}"
        + (RequiresLeader ? " with hasleader" : "");
}

/// <summary>A message, and when its client sent or received it.</summary>
internal readonly record struct Timed(long Ticks, IMessage Message);

/// <summary>A user with a token and the password that gave it, or with a certificate if both are null.</summary>
internal sealed record Login(string User, string? Password = null, string? Token = null)
{
    /// <summary>The certificate of the user who may do everything.</summary>
    public static Login Root { get; } = new("root");
}
