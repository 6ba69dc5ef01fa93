using System.Text.Json.Serialization;

namespace RaftKv.Sim.Settings;

/// <summary>What a user can do to a cluster in the page of <c>play</c>. Schedule files store these names.</summary>
internal enum UserActionKind
{
    /// <summary>The user's client sets a key.</summary>
    Write,

    /// <summary>The user's client reads a key: from the host, or without one from the leader.</summary>
    Read,

    Crash,
    CutPower,
    Start,
    Pause,
    Resume,

    /// <summary>The host's clock skips to the end of its election timer.</summary>
    TimeOut,

    /// <summary>The host loses its links to all servers.</summary>
    CutOff,

    Reconnect,

    /// <summary>The link between the host and the other host goes down, in both directions.</summary>
    CutLink,

    MendLink,

    /// <summary>All links work again.</summary>
    Heal,

    /// <summary>A message on its way from the host to the other host is lost.</summary>
    Drop,

    /// <summary>The leader is asked to add the host as a learner. Without a host, a new server starts.</summary>
    Add,

    Promote,
    Remove,
}

/// <summary>One thing that a user has done to a cluster.</summary>
internal sealed record UserAction
{
    private const int LongestText = 40;

    /// <summary>The time since the start of the run.</summary>
    public TimeSpan At { get; init; }

    public required UserActionKind Kind { get; init; }

    /// <summary>The name of the server or client that the action concerns.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Host { get; init; }

    /// <summary>The other end of a link, or the receiver of a message.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Other { get; init; }

    /// <summary>When the message to drop was sent, to the microsecond; null: all messages on the link.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TimeSpan? Sent { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Key { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Value { get; init; }

    /// <summary>Says why a run allows no action at all; null if it does.</summary>
    /// <remarks>The checks of these runs know every fault, so one more would fail a correct cluster.</remarks>
    public static string? WhyWatchOnly(SeedConfiguration run) => run switch
    {
        { Operator: not null } => "An operator works in this run, and its checks allow no other faults.",
        { Embedded: not null } or { FixedDisks: not null } => "This run follows a script with its own faults.",
        { Operations.IsFaultFree: true } => "This run checks deadlines that hold only without faults.",
        { Availability: not null } or { ClusterFaults.RefusesConnections: true } =>
            "This run checks deadlines that hold only with its own faults.",
        _ => null,
    };

    /// <summary>Says why this action cannot be part of a run; null if it can.</summary>
    public string? WhyImpossibleIn(SeedConfiguration run)
    {
        if (At < TimeSpan.Zero || At >= run.Faults.Duration)
            return "The faults of this run have ended, and it checks its recovery now. Go back to act.";
        return WhyWatchOnly(run) ?? Kind switch
        {
            UserActionKind.Write => WhyNoClient(run) ?? WhyInvalid("key", Key) ?? WhyInvalid("value", Value),
            UserActionKind.Read => WhyNoClient(run) ?? WhyInvalid("key", Key),
            UserActionKind.TimeOut when run.Raft.LeaseReads || run.Workload.Clerks > 0 =>
                "The leases of this run rely on the servers' clocks, so no timer may end early.",
            UserActionKind.Add or UserActionKind.Promote or UserActionKind.Remove
                when run.Workload.Clerks > 0 && run.ClusterFaults.MembershipEvery == TimeSpan.Zero =>
                "The clients of this run rely on fixed members.",
            _ => Enum.IsDefined(Kind) ? null : $"There is no action {Kind}.",
        };
    }

    /// <summary>The action as text, for the settings above a trace.</summary>
    public override string ToString() =>
        string.Join(' ', new[] { $"{Kind}", Host, Other, Key, Value }.OfType<string>());

    private static string? WhyNoClient(SeedConfiguration run) => run switch
    {
        { Etcd: not null } => "This run checks the etcd API, and its model would not know your client.",
        { Operations.HasUsers: true } => "This run has users with permissions, and your client is none of them.",
        _ => null,
    };

    private static string? WhyInvalid(string what, string? text) =>
        text is { Length: > 0 and <= LongestText } && !text.Any(char.IsControl)
            ? null
            : $"A {what} needs 1 to {LongestText} characters here, and no control characters.";
}
