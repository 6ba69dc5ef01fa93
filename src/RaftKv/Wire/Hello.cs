using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>The first frame of a dialler. It identifies the dialler and the server it expects.</summary>
/// <param name="Versions">The protocol versions that the dialler supports.</param>
/// <param name="ClusterId">The dialler's cluster.</param>
/// <param name="From">The dialling server; <see cref="NodeId.None"/> for a client.</param>
/// <param name="Expected">The expected server; <see cref="NodeId.None"/> for any.</param>
/// <param name="Address">The address of a dialling server, so that others can dial it; empty for a client.</param>
/// <param name="Founding">See <see cref="Configuration.Founding"/>; 0 if it is unknown.</param>
internal sealed record Hello(
    ProtocolVersions Versions, string ClusterId, NodeId From, NodeId Expected, string Address = "", ulong Founding = 0)
{
    /// <summary>The largest body before the peer is known. It limits the memory that strangers can use.</summary>
    public const int MaxBodyBytes = 4096;

    private static readonly MessageParser<Protocol.Hello> _hello =
        Protocol.Hello.Parser.WithDiscardUnknownFields(true);

    private static readonly MessageParser<Protocol.HelloReply> _reply =
        Protocol.HelloReply.Parser.WithDiscardUnknownFields(true);

    /// <summary>Whether the dialling server belongs to a store with shards.</summary>
    public bool IsSharded { get; init; }

    /// <summary>Whether the dialling server is the host of a user's state machine.</summary>
    public bool HasOwnStateMachine { get; init; }

    /// <summary>The incarnation to which the dialler's node is bound; 0 if it is unknown.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>The memory limit of the dialling server; 0 if it has none.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>Whether the dialler forwards the calls of a member's etcd API.</summary>
    public bool IsEtcdApi { get; init; }

    /// <summary>Whether the dialler is a client inside a member.</summary>
    public bool IsInMember { get; init; }

    /// <summary>The user as which a client logs in; <see langword="null"/>: that of its certificate.</summary>
    public Login? Login { get; init; }

    /// <summary>How often a client wants a <see cref="ProgressReport"/>; zero: never.</summary>
    public TimeSpan ProgressInterval { get; init; }

    /// <summary>When the dialling server started, in ticks of its own clock; 0 if it does not say it.</summary>
    public long StartedAt { get; init; }

    /// <summary>Creates the frame.</summary>
    public ReadOnlySpan<byte> Write(FrameWriter frames) =>
        Body.Write(frames, FrameKind.Hello, 0, new Protocol.Hello
        {
            NewestVersion = (uint)Versions.Newest,
            OldestVersion = (uint)Versions.Oldest,
            ClusterId = ClusterId,
            MemoryBytes = MemoryBytes,
            NodeId = From.Value,
            ExpectedNodeId = Expected.Value,
            Address = Address,
            Founding = Founding,
            Sharded = IsSharded,
            OwnStateMachine = HasOwnStateMachine,
            Life = Incarnation,
            EtcdApi = IsEtcdApi,
            Member = IsInMember,
            User = Login?.User ?? "",
            Password = Login?.Password ?? "",
            StartedAt = StartedAt,
            ProgressMs = uint.CreateSaturating(Math.Ceiling(ProgressInterval.TotalMilliseconds)),
        });

    /// <summary>Decodes the body of a frame.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> body, [NotNullWhen(true)] out Hello? hello, [NotNullWhen(false)] out string? error)
    {
        hello = null;
        if (!Body.TryParse(_hello, body, out var parsed, out error))
            return false;
        var newest = (int)parsed.NewestVersion;
        var oldest = parsed.OldestVersion == 0 ? newest : (int)parsed.OldestVersion;
        if (oldest < 0 || newest < oldest)
            error = $"a hello has the invalid protocol versions {parsed.OldestVersion} to {parsed.NewestVersion}";
        else if (parsed.NodeId < 0 || parsed.ExpectedNodeId < 0)
            error = $"a hello has the invalid node ids {parsed.NodeId} and {parsed.ExpectedNodeId}";
        else if (parsed.ClusterId.Any(char.IsControl))
            error = "a hello has a cluster name with control characters";
        else if (AddressText.Problem(parsed.Address) is { } problem)
            error = $"a hello of node {parsed.NodeId} {problem}";
        else
            hello = new Hello(
                new(oldest, newest), parsed.ClusterId, new(parsed.NodeId), new(parsed.ExpectedNodeId), parsed.Address,
                parsed.Founding)
            {
                MemoryBytes = Math.Clamp(parsed.MemoryBytes, 0, 1L << 50),
                IsSharded = parsed.Sharded,
                HasOwnStateMachine = parsed.OwnStateMachine,
                Incarnation = parsed.Life,
                IsEtcdApi = parsed.EtcdApi,
                IsInMember = parsed.Member,
                Login = parsed.User.Length > 0 ? new Login(parsed.User, parsed.Password) : null,
                StartedAt = parsed.StartedAt,
                ProgressInterval = TimeSpan.FromMilliseconds(parsed.ProgressMs),
            };
        return hello is not null;
    }

    /// <summary>Creates the frame that welcomes a dialler and selects the protocol version.</summary>
    public static ReadOnlySpan<byte> WriteWelcome(
        FrameWriter frames, int version, ulong founding = 0, ulong incarnation = 0, long startedAt = 0)
    {
        var reply = new Protocol.HelloReply
        {
            Version = (uint)version,
            Founding = founding,
            Life = incarnation,
            StartedAt = startedAt,
        };
        return Body.Write(frames, FrameKind.HelloReply, 0, reply);
    }

    /// <summary>Creates the frame that refuses a dialler.</summary>
    public static ReadOnlySpan<byte> WriteRefusal(FrameWriter frames, string refusal) =>
        Body.Write(frames, FrameKind.HelloReply, 0, new Protocol.HelloReply { Refusal = refusal });

    /// <summary>
    /// Decodes the response to a hello. For a welcome, <paramref name="refusal"/> is <see langword="null"/>.
    /// </summary>
    public static bool TryReadReply(
        ReadOnlySpan<byte> body, out Welcome welcome, out string? refusal, [NotNullWhen(false)] out string? error)
    {
        (welcome, refusal) = (default, null);
        if (!Body.TryParse(_reply, body, out var parsed, out error))
            return false;
        refusal = parsed.HasRefusal ? parsed.Refusal : null;
        welcome = new Welcome((int)parsed.Version, parsed.Founding, parsed.Life, parsed.StartedAt);
        return true;
    }
}
