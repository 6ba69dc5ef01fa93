using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>The identity of one side of a connection.</summary>
/// <param name="ClusterId">The cluster's name. A server refuses diallers with another name.</param>
/// <param name="Node">The server; <see cref="NodeId.None"/> for a client.</param>
/// <param name="Address">The server's address; empty for a client.</param>
internal sealed record RpcIdentity(string ClusterId, NodeId Node, string Address = "")
{
    /// <summary>The first words to a dialler that is too new. A refusal has no code, so they must not change.</summary>
    public const string NoCommonVersion = "there is no common protocol version";

    /// <summary>
    /// A fingerprint that distinguishes clusters of the same name, see <see cref="Configuration.Founding"/>; 0 if it is
    /// unknown.
    /// </summary>
    public ulong Founding { get; init; }

    /// <summary>
    /// For a client inside a node, which may learn its fingerprint late: returns the <see cref="Founding"/> now.
    /// </summary>
    public Func<ulong>? PresentFounding { get; init; }

    /// <summary>Returns the incarnation of the cluster to which this side is bound now; 0 if it is unknown.</summary>
    public Func<ulong>? Incarnation { get; init; }

    /// <summary>Supplies the fingerprint of the endpoints, for a client that has none of its own.</summary>
    public EndpointTrust? Trust { get; init; }

    /// <summary>For a client: what a server must confirm before it gets a call.</summary>
    public IServerCheck? Check { get; init; }

    /// <summary>Whether this side is a server of a store with shards.</summary>
    public bool IsSharded { get; init; }

    /// <summary>True for the host of a user's state machine, false for a store, and null for any other side.</summary>
    public bool? HasOwnStateMachine { get; init; }

    /// <summary>See <see cref="Hello.IsEtcdApi"/>.</summary>
    public bool IsEtcdApi { get; init; }

    /// <summary>See <see cref="Hello.IsInMember"/>.</summary>
    public bool IsInMember { get; init; }

    /// <summary>See <see cref="Hello.Login"/>.</summary>
    public Login? Login { get; init; }

    /// <summary>See <see cref="Hello.ProgressInterval"/>.</summary>
    public TimeSpan ProgressInterval { get; init; }

    /// <summary>See <see cref="Hello.MemoryBytes"/>.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>See <see cref="Hello.StartedAt"/>.</summary>
    public long StartedAt { get; init; }

    /// <summary>The protocol versions that this side supports.</summary>
    public ProtocolVersions Versions { get; init; } = ProtocolVersions.Supported;

    /// <summary>Returns the oldest protocol version that a server may offer to other servers now.</summary>
    public Func<int> LeastProtocol { get; init; } = static () => 0;

    /// <summary>Says why another server of this cluster is refused; <see langword="null"/> if it is not.</summary>
    public Func<Hello, string?> WhyRefuseServer { get; init; } = static _ => null;

    /// <summary>Says whether to keep dialling a server at an address while it is unreachable.</summary>
    public Func<NodeId, string, bool> NeedsServer { get; init; } = static (_, _) => false;

    /// <summary>
    /// Creates the hello for the server <paramref name="expected"/>, or for any server with <see cref="NodeId.None"/>.
    /// </summary>
    public Hello Introduce(NodeId expected) => new(Versions, ClusterId, Node, expected, Address, Founding)
    {
        Versions = Versions with { Oldest = Math.Clamp(LeastProtocol(), Versions.Oldest, Versions.Newest) },
        IsSharded = IsSharded,
        HasOwnStateMachine = HasOwnStateMachine == true,
        IsEtcdApi = IsEtcdApi,
        IsInMember = IsInMember,
        Login = Login,
        ProgressInterval = ProgressInterval,
        MemoryBytes = MemoryBytes,
        StartedAt = StartedAt,
        Incarnation = Incarnation?.Invoke() ?? 0,
    };

    /// <summary>This identity with the fingerprint that it has now.</summary>
    public RpcIdentity WithPresentFounding() =>
        PresentFounding is null ? this : this with { Founding = PresentFounding() };

    /// <summary>Whether a server's welcome names another cluster or incarnation than this side has now.</summary>
    public bool IsForeign(Welcome welcome) =>
        AreForeign(PresentFounding?.Invoke() ?? Founding, welcome.Founding)
        || AreForeign(Incarnation?.Invoke() ?? 0, welcome.Incarnation);

    /// <summary>Whether two fingerprints prove that their owners belong to different clusters.</summary>
    public static bool AreForeign(ulong one, ulong other) => one != 0 && other != 0 && one != other;

    /// <summary>Why two nodes of different incarnations refuse each other.</summary>
    public static string OtherIncarnation(NodeId node) =>
        $"{node} belongs to another incarnation of this cluster: the cluster was created twice, or restored twice from "
        + "one file. Both have their own writes. Decide which to keep, and replace the nodes of the other one";

    /// <summary>Whether a dialler belongs to another incarnation of the cluster than this side.</summary>
    public bool HasOtherIncarnation(Hello hello) =>
        hello.Incarnation != 0 && AreForeign(Incarnation?.Invoke() ?? 0, hello.Incarnation);

    /// <summary>Whether a dialler speaks only protocol versions that this side no longer has.</summary>
    public bool IsTooOld(Hello hello) => hello.Versions.Newest < Versions.Oldest;

    /// <summary>Why a server with this identity refuses a dialler; <see langword="null"/> if it does not.</summary>
    public Refusal? WhyRefuse(Hello hello)
    {
        if (IsTooOld(hello))
            return new Refusal(TooOld(hello.From));
        if (Versions.CommonWith(hello.Versions) is null)
            return new Refusal($"{NoCommonVersion}: {Node} supports {Versions}, the dialler {hello.Versions}");
        if (hello.ClusterId != ClusterId)
            return new Refusal(
                $"{Node} does not belong to cluster '{hello.ClusterId}'",
                $"the dialler asks for cluster '{hello.ClusterId}', {Node} belongs to '{ClusterId}'");
        if (AreForeign(Founding, hello.Founding))
            return new Refusal(
                $"{Node} belongs to another cluster '{ClusterId}', created with other members or addresses, or "
                + "restored or recovered");
        if (HasOtherIncarnation(hello))
            return new Refusal(OtherIncarnation(Node));
        if (hello.IsSharded && !IsSharded)
            return new Refusal($"the store of {hello.From} has shards, but {Node} was set up without Shards");
        // A directory without commands fits both programs, and a store must get no votes with it. Only the host of a
        // state machine names its kind in a hello.
        if (hello.HasOwnStateMachine && HasOwnStateMachine == false)
            return new Refusal($"{Node} runs a key-value store, but {hello.From} runs a user's state machine");
        if (hello.Expected != NodeId.None && hello.Expected != Node)
            return new Refusal($"this is {Node}, not {hello.Expected}");
        if (hello.From != NodeId.None && WhyRefuseServer(hello) is { } unfit)
            return new Refusal(unfit);
        return hello.From == Node ? new Refusal($"{Node} is this server's own id") : null;
    }

    private string TooOld(NodeId dialler) =>
        $"{Node} needs RaftKv {ProtocolVersions.OldestRelease} or later, and "
        + (dialler == NodeId.None
            ? "the client is older; update the packages of its program, or its copy of raftkv"
            : $"{dialler} is older; upgrade {dialler} to {ProtocolVersions.OldestRelease} first");
}
