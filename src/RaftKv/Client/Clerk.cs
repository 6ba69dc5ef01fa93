using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// A client of the key-value store. It finds the leader and retries, and a write is never applied twice. Any thread may
/// call it, and calls may run concurrently.
/// </summary>
/// <remarks>
/// Every operation can throw: <see cref="ArgumentException"/> for an invalid key or value,
/// <see cref="KvRejectedException"/> for a command beyond the servers' limits, <see cref="ClerkUnavailableException"/>
/// after a timeout, <see cref="ClerkRefusedException"/> if every server refused the client,
/// <see cref="OperationCanceledException"/> and <see cref="ObjectDisposedException"/>. After each of these, a write was
/// not and will not be applied. If that is not certain, it throws <see cref="ClerkOutcomeUnknownException"/> instead.
/// </remarks>
public sealed partial class Clerk : IClerk, IAsyncDisposable, IDisposable
{
    private readonly NodePlatform _platform;
    private readonly ClerkOptions _options;
    private readonly ClerkLoop _loop;
    private readonly GroupClient _store;
    private readonly ShardRouter _shards;
    private readonly OperationRunner _operations;
    private readonly AdministrationCalls _administration;
    private readonly LockWaiters _lockWaiters;
    private readonly IAsyncDisposable? _owned;

    /// <summary>Creates a Clerk. It connects on its first operation.</summary>
    /// <param name="platform">The platform to run on.</param>
    /// <param name="options">The options.</param>
    /// <param name="owned">An object to dispose with the Clerk, such as the platform's loop.</param>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public Clerk(NodePlatform platform, ClerkOptions options, IAsyncDisposable? owned = null)
        : this(platform, options, Open) => _owned = owned;

    internal Clerk(
        NodePlatform platform, ClerkOptions options, Func<NodePlatform, string, ClerkOptions, IKvChannel> open)
    {
        options.Validate();
        _platform =
            options.Time is { } time ? platform with { Time = new ForeignClock(time, platform.Loop) } : platform;
        _options = options = options with
        {
            // A configuration binder may still write into the caller's objects.
            Reads = options.Reads with { },
            Rpc = options.Rpc with { },
            Trust = options.Trust ?? new EndpointTrust(options.Endpoints),
            AttemptTimeout = Deadline.Bounded(options.AttemptTimeout),
            OperationTimeout = Deadline.Bounded(options.OperationTimeout),
        };
        _loop = new ClerkLoop(_platform);
        _store = new GroupClient(_platform, options, address => open(_platform, address, options));
        _shards = new ShardRouter(_platform, options, _loop, _store);
        _operations = new OperationRunner(_platform, options, _loop, _store, _shards);
        _administration = new AdministrationCalls(_platform.Time, options, _loop, _store);
        _lockWaiters = new LockWaiters(options.Rpc.MaxRequestsInFlight);
    }

    /// <summary>
    /// Creates a Clerk inside a node. It reaches the node's own server without a connection, and all others as usual.
    /// </summary>
    /// <param name="platform">The node's platform.</param>
    /// <param name="options">The options.</param>
    /// <param name="address">The node's own address, as the cluster knows it.</param>
    /// <param name="server">Executes a command at the node's own server, on its loop.</param>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public static Clerk InNode(
        NodePlatform platform, ClerkOptions options, string address, Func<KvCommand, ValueTask<KvReply>> server) =>
        new(platform, options with { IsInMember = true }, (on, to, with) =>
            to == address ? new LocalChannel(on, server, Open(on, to, with), with.LocalProgress) : Open(on, to, with));

    /// <summary>How many requests this Clerk has retried, at the same or another server. For metrics.</summary>
    public long Retries => _store.Attempts.Retries + _shards.Retries;

    /// <summary>How long a server may keep a request of a watch without an answer.</summary>
    /// <remarks>A watch notices a server whose process hangs only after this time, and that of an attempt.</remarks>
    internal static TimeSpan WatchTurn => TimeSpan.FromSeconds(5);

    /// <summary>The group of the store.</summary>
    internal GroupId Group => _options.Group;

    /// <summary>Whether an earlier answer has shown that the store has shards.</summary>
    internal bool HasShards => _shards.IsSharded;

    /// <summary>The number of shards; 0 unless <see cref="HasShards"/>.</summary>
    internal int ShardCount => _shards.ShardCount;

    /// <summary>The servers that the options name.</summary>
    internal IReadOnlyList<string> Endpoints => _options.Endpoints;

    /// <summary>The loop and the network, for calls to other services of the same nodes.</summary>
    internal NodePlatform Platform => _platform;

    /// <summary>The clock for timeouts and pauses.</summary>
    internal TimeProvider Time => _platform.Time;

    /// <summary>The loop on which the Clerk runs.</summary>
    internal NodeLoop Loop => _platform.Loop;

    /// <summary>
    /// The timeout for a caller that would rather fail than wait: one attempt at a hanging leader, one during the
    /// election, and one at the successor.
    /// </summary>
    internal TimeSpan ShortTimeout => 3 * _options.AttemptTimeout;

    /// <summary>Runs an action and blocks the calling thread until its end. A simulated Clerk cannot do that.</summary>
    internal Action<Func<Task>>? RunBlocking { get; init; }

    /// <summary>Whether <see cref="DisposeAsync"/> blocks like <see cref="Dispose"/>.</summary>
    internal bool DisposesSynchronously { get; set; }

    /// <summary>Canceled when the Clerk is being disposed.</summary>
    internal CancellationToken Closing => _store.Closing;

    /// <summary>
    /// Ends all operations, then closes the sessions and the connections. Each step waits for at most a quarter of
    /// <see cref="ClerkOptions.AttemptTimeout"/>. It does nothing if the loop has stopped.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (DisposesSynchronously)
            Dispose();
        else
            await CloseAsync().OnLoopOrPool();
    }

    /// <summary>
    /// Like <see cref="DisposeAsync"/>, for callers that cannot await, such as a service container. It waits for the
    /// end only if the Clerk has a thread of its own.
    /// </summary>
    public void Dispose()
    {
        if (RunBlocking is null || _platform.Loop.IsCurrent)
            _ = CloseAsync();
        else
            RunBlocking(CloseAsync);
    }

    /// <inheritdoc cref="ClerkLoop.RunInTraceAsync"/>
    internal Task<T> OnLoopAsync<T>(Func<Task<T>> run) => _loop.RunInTraceAsync(run);

    /// <summary>Waits a little before a question is repeated.</summary>
    internal Task PauseAsync(CancellationToken cancellationToken) =>
        Task.Delay(_options.AttemptTimeout / 10, _platform.Time, cancellationToken);

    /// <summary>Tells a Clerk inside a node, on the loop, of a leader that the node has found.</summary>
    internal void Follow(Term term, string leader) => _store.Attempts.Probe.Follow(term, leader);

    /// <summary>Replaces the endpoints.</summary>
    internal void TryServers(IReadOnlyList<string> servers) => _store.Attempts.Servers.Replace(servers);

    /// <summary>Creates a Clerk for another group of the same cluster. Its reads are linearizable.</summary>
    internal Clerk For(GroupId group, IReadOnlyList<string>? servers = null, Action? roundFailed = null) => new(
        _platform,
        OptionsFor(servers) with { Group = group, Reads = ReadOptions.Default, RoundFailed = roundFailed },
        Open);

    /// <summary>Creates a Clerk that other clusters and incarnations refuse. A value of 0 changes nothing.</summary>
    internal Clerk Within(ulong founding, ulong incarnation, IReadOnlyList<string>? servers = null) => new(
        _platform,
        OptionsFor(servers) with
        {
            Founding = founding == 0 ? _options.Founding : () => founding,
            Incarnation = incarnation == 0 ? _options.Incarnation : () => incarnation,
        },
        Open);

    private async Task CloseAsync()
    {
        try
        {
            if (_platform.Loop.IsStopped)
                return;
            await OnLoopAsync<object?>(async () =>
            {
                await _store.StopAsync();
                await _shards.CloseAsync();
                await _operations.WaitForEndsAsync(_options.AttemptTimeout / 4);
                _store.Dispose();
                return null;
            }).OnLoopOrPool();
            if (_owned is not null)
                await _owned.DisposeAsync().OnLoopOrPool();
        }
        catch (ObjectDisposedException)
        {
            // Another thread has disposed the Clerk.
        }
        finally
        {
            if (_platform.Loop.IsStopped)
                _loop.EndPostedCalls();
        }
    }

    private ClerkOptions OptionsFor(IReadOnlyList<string>? servers) =>
        _options with { Endpoints = servers ?? _store.Attempts.Servers.Addresses, Observer = null, RoundFailed = null };

    private static RpcChannel Open(NodePlatform platform, string address, ClerkOptions options) => new(
        platform, options.CreateIdentity(), address, NodeId.None, options.Rpc, options.Group);
}
