using RaftKv.Consensus;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>Options of a <see cref="Clerk"/>. Immutable; change a copy using <c>with</c>.</summary>
public sealed record ClerkOptions
{
    /// <summary>
    /// Addresses of servers. Name all members: while the named ones are down, the Clerk may not find the others. Not
    /// empty, no duplicates.
    /// </summary>
    public required IReadOnlyList<string> Endpoints { get; init; }

    /// <summary>The cluster's name. Servers of other clusters refuse the Clerk.</summary>
    public required string ClusterId { get; init; }

    /// <summary>
    /// For a Clerk inside a node: returns the node's <see cref="Configuration.Founding"/>, so that other clusters of
    /// the same name refuse the Clerk, too. It is called on the loop. Default: the name alone counts.
    /// </summary>
    internal Func<ulong>? Founding { get; init; }

    /// <summary>Like <see cref="Founding"/>, for the incarnation to which the node is bound.</summary>
    internal Func<ulong>? Incarnation { get; init; }

    /// <summary>For a Clerk inside a node: gets each write with its ids, before the first attempt.</summary>
    internal Action<KeyValue.KvCommand>? Sending { get; init; }

    /// <summary>For a Clerk inside a node: whether the commands at its own server are worth waiting for.</summary>
    internal Func<RequestState>? LocalProgress { get; init; }

    /// <summary>
    /// How long an operation that advances may last, even beyond <see cref="OperationTimeout"/>. It is for a node's
    /// own Clerks, whose callers would only begin the same request again.
    /// </summary>
    internal TimeSpan AdvancingTimeout { get; init; }

    /// <summary>Gets the received and the total bytes of a snapshot that the Clerk reads, after each piece.</summary>
    internal Action<long, long>? SnapshotProgress { get; init; }

    /// <summary>Whether this is the Clerk of a member's etcd API.</summary>
    internal bool IsEtcdApi { get; init; }

    /// <summary>Whether this is a member's own Clerk. With TLS, its certificate must prove that.</summary>
    internal bool IsInMember { get; init; }

    /// <summary>The user as which the Clerk logs in; <see langword="null"/>: that of its certificate.</summary>
    internal Wire.Login? Login { get; init; }

    /// <summary>Whether the Clerk closes an unused session instead of keeping it alive.</summary>
    internal bool ClosesIdleSessions { get; init; }

    /// <summary>The cluster of a Clerk's endpoints. The Clerks that it creates share it.</summary>
    internal EndpointTrust? Trust { get; init; }

    /// <summary>The group that has the store. Default: the first one.</summary>
    public GroupId Group { get; init; }

    /// <summary>Called on the loop when a request has tried all known servers in vain.</summary>
    internal Action? RoundFailed { get; init; }

    /// <summary>
    /// How long a request may make no progress at one server before the Clerk tries the next. A request that is still
    /// travelling, or that the leader works on, is not repeated. A server that has not welcomed the Clerk yet gets a
    /// quarter of this time, or up to all of it if its last connection opened slowly. If the leader answers nothing for
    /// a tenth of it, the Clerk asks the other servers whether it has a successor. Default 1 s.
    /// </summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The timeout of an operation with all its attempts. Default 30 s. With <see cref="Timeout.InfiniteTimeSpan"/>,
    /// only the CancellationToken ends it.
    /// </summary>
    /// <remarks>Any finite timeout or wait of a Clerk counts as 120 days if it is longer.</remarks>
    public TimeSpan OperationTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The first pause after all servers have failed. It doubles each time. Default 10 ms.</summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The longest pause. Default 500 ms, at most 1 min.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The most requests of one session from the first unacknowledged one to the newest. Beyond it, a new session
    /// begins. At most the servers' <see cref="KeyValue.KvLimits.MaxPendingPerSession"/>. Default 1,024.
    /// </summary>
    public int MaxPendingPerSession { get; init; } = 1024;

    /// <summary>The default options for reads. Default: ReadIndex, at the leader.</summary>
    public ReadOptions Reads { get; init; } = ReadOptions.Default;

    /// <summary>Settings of the connections.</summary>
    public RpcOptions Rpc { get; init; } = new();

    /// <summary>The files for TLS. <see langword="null"/>, the default: nothing is encrypted.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>
    /// The clock for timeouts and pauses. Its timers may call back on any thread. While a fake clock stands still,
    /// nothing times out, and no pause ends. Default: the platform's.
    /// </summary>
    public TimeProvider? Time { get; init; }

    /// <summary>Observes all operations, for example to record a history.</summary>
    public IClerkObserver? Observer { get; init; }

    /// <summary>
    /// Only one in this many operations may start a new trace. This is cheaper than a sampler of OpenTelemetry, which
    /// creates an Activity even for a trace that it drops. Choose a prime, such as 101, so that a caller's loop is not
    /// always traced at the same step. This option does not limit operations inside the caller's trace. Default 1.
    /// </summary>
    public int TraceEvery { get; init; } = 1;

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public void Validate()
    {
        Require(Endpoints is { Count: > 0 }, nameof(Endpoints), "must name at least one server");
        Require(!Endpoints.Any(string.IsNullOrWhiteSpace), nameof(Endpoints), "has an empty address");
        Require(Endpoints.Distinct().Count() == Endpoints.Count, nameof(Endpoints), "names a server twice");
        Require(!string.IsNullOrEmpty(ClusterId), nameof(ClusterId), "is empty");
        Require(AttemptTimeout > TimeSpan.Zero, nameof(AttemptTimeout), "must be positive");
        Require(
            OperationTimeout > TimeSpan.Zero || OperationTimeout == Timeout.InfiniteTimeSpan,
            nameof(OperationTimeout), "must be positive or infinite");
        Require(MinBackoff > TimeSpan.Zero, nameof(MinBackoff), "must be positive");
        Require(MaxBackoff >= MinBackoff, nameof(MaxBackoff), $"must be at least {nameof(MinBackoff)}");
        Require(MaxBackoff <= TimeSpan.FromMinutes(1), nameof(MaxBackoff), "must be at most one minute");
        Require(MaxPendingPerSession > 0, nameof(MaxPendingPerSession), "must be positive");
        Require(TraceEvery > 0, nameof(TraceEvery), "must be positive");
        Reads.Validate();
        Rpc.Validate();
        Tls?.Validate();
    }

    private static void Require(bool condition, string option, string problem)
    {
        if (!condition)
            throw new ArgumentException($"ClerkOptions.{option} {problem}.", option);
    }

    /// <summary>The options of a short-lived Clerk, whose first attempt must have the time to connect.</summary>
    internal ClerkOptions ForOneCall(TimeSpan timeout) =>
        this with { AttemptTimeout = timeout, Rpc = Rpc.ForOneCall(timeout) };

    /// <summary>Raises the timeouts if a long election timeout shows that the network is slow.</summary>
    internal ClerkOptions AllowingFor(TimeSpan electionTimeout)
    {
        var factor = electionTimeout / AttemptTimeout;
        if (factor <= 1)
            return this;
        return ForOneCall(electionTimeout) with { OperationTimeout = OperationTimeout * factor };
    }

    /// <summary>How the Clerk introduces itself to a server.</summary>
    internal RpcIdentity CreateIdentity() => new(ClusterId, NodeId.None)
    {
        PresentFounding = Founding,
        Incarnation = Incarnation,
        Trust = Trust,
        IsEtcdApi = IsEtcdApi,
        IsInMember = IsInMember,
        Login = Login,
        ProgressInterval = AttemptTimeout / 4,
    };
}
