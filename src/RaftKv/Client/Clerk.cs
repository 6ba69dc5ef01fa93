using System.Diagnostics;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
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
/// after a time-out, <see cref="ClerkRefusedException"/> if every server refused the client,
/// <see cref="OperationCanceledException"/> and <see cref="ObjectDisposedException"/>. After each of these, a write was
/// not and will not be applied. If that is not certain, it throws <see cref="ClerkOutcomeUnknownException"/> instead.
/// </remarks>
public sealed partial class Clerk : IAsyncDisposable
{
    private readonly NodePlatform _platform;
    private readonly ClerkOptions _options;
    private readonly KnownServers _servers;
    private readonly ChannelPool _channels;
    private readonly LeaderCache _leader;
    private readonly ClerkSessions _sessions = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly IAsyncDisposable? _owned;
    private long _lastOperation;
    private long _operationsOutsideTraces;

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
        _platform = options.Time is { } time ? platform with { Time = time } : platform;
        _options = options;
        _servers = new KnownServers(options.Endpoints);
        _channels = new ChannelPool(_servers, address => open(_platform, address, options));
        _leader = new LeaderCache(_servers);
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
        new(platform, options, (on, to, with) =>
            to == address ? new LocalChannel(on, server, Open(on, to, with)) : Open(on, to, with));

    /// <summary>The clock for time-outs and pauses.</summary>
    internal TimeProvider Time => _platform.Time;

    /// <summary>Canceled when the Clerk is being disposed.</summary>
    internal CancellationToken Closing => _closing.Token;

    /// <summary>
    /// Ends all operations, then closes the sessions and the connections. This takes one more request and at most a
    /// quarter of <see cref="ClerkOptions.AttemptTimeout"/>. It does nothing if the loop has stopped.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (_platform.Loop.IsStopped)
                return;
            await OnLoopAsync<object?>(async () =>
            {
                _closing.Cancel();
                foreach (var kept in _kept.ToArray())
                    await kept;
                foreach (var shard in _shards?.Clerks.ToArray() ?? [])
                    await shard.DisposeAsync();
                _channels.Dispose();
                return null;
            });
            if (_owned is not null)
                await _owned.DisposeAsync();
        }
        catch (ObjectDisposedException)
        {
            // Another thread has disposed the Clerk.
        }
        finally
        {
            // Calls that were posted when the loop stopped never ran. End them here.
            if (_platform.Loop.IsStopped)
                _ended.Cancel();
        }
    }

    private static RpcChannel Open(NodePlatform platform, string address, ClerkOptions options) => new(
        platform, new RpcIdentity(options.ClusterId, NodeId.None), address, NodeId.None, options.Rpc, options.Group);

    private Task<KvResult> RunAsync(
        KvRequest request, CancellationToken cancellationToken, ReadOptions? reads = null)
    {
        RequireSendable(request);
        // Only a command of the log has the time that tells how long a lease lives.
        var chosen = request.IsReadOnly && request.Operation != KvOperation.ReadLeases ? reads ?? _options.Reads : null;
        var trace = Tracing.IsWanted ? StartSpan(request.Operation) : null;
        return _platform.Loop.IsCurrent
            ? RunOnLoopAsync(request, chosen, trace, cancellationToken)
            : FromElsewhereAsync(request, chosen, trace, cancellationToken);
    }

    private Activity? StartSpan(KvOperation operation) =>
        Activity.Current is not null || Interlocked.Increment(ref _operationsOutsideTraces) % _options.TraceEvery == 0
            ? Tracing.Start(operation.ToString(), ActivityKind.Client)
            : null;

    private Task<KvResult> FromElsewhereAsync(
        KvRequest request, ReadOptions? reads, Activity? trace, CancellationToken cancellationToken) =>
        OnLoopAsync(() => RunOnLoopAsync(request, reads, trace, cancellationToken));

    private Task<KvResult> RunOnLoopAsync(
        KvRequest request, ReadOptions? reads, Activity? trace, CancellationToken cancellationToken) =>
        RunAsync(
            new ClerkOperation(++_lastOperation, request)
            {
                Consistency = reads?.Consistency ?? ReadConsistency.Log,
                Servers = reads?.Servers,
                Trace = trace,
            },
            cancellationToken);

    /// <summary>
    /// Runs an action on the loop, at once if the caller is there. The caller resumes in its own context.
    /// </summary>
    internal Task<T> OnLoopAsync<T>(Func<Task<T>> run)
    {
        ObjectDisposedException.ThrowIf(_platform.Loop.IsStopped, this);
        if (_platform.Loop.IsCurrent)
            return run();
        var completion = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ended = _ended.Token.UnsafeRegister(
            _ => completion.TrySetException(new ObjectDisposedException(nameof(Clerk))), null);
        _platform.Loop.Post(
            async void (_) =>
            {
                try
                {
                    completion.TrySetResult(await run());
                }
                catch (OperationCanceledException exception)
                {
                    completion.TrySetCanceled(exception.CancellationToken);
                }
                catch (Exception exception)
                {
                    completion.TrySetException(exception);
                }
                finally
                {
                    ended.Dispose();
                }
            },
            null);
        return completion.Task;
    }
}
