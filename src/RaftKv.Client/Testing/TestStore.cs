using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Hosting.Threading;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Client;

/// <summary>
/// A private store for a unit test: the real server, in this process and in memory, without a directory or a port. Its
/// time stands still, except while the test advances it. Its Clerks have no methods of an administrator.
/// </summary>
public sealed class TestStore : IAsyncDisposable
{
    private static readonly Member _self = new(new NodeId(1), "test:1", MemberRole.Voter);

    private static readonly TimeSpan _defaultLimit = TimeSpan.FromMinutes(10);

    // The server has no connections. Its regular check of them would make it slow to skip days.
    private static readonly RpcOptions _noConnections = new()
    {
        StallTimeout = TimeSpan.FromDays(1),
        IdleTimeout = TimeSpan.FromDays(1),
    };

    private readonly TestActivity _activity = new();
    private readonly ManualClock _clock = new();
    private readonly LoopThread _loop;
    private readonly Queue<Goal> _goals = [];
    private readonly ConcurrentDictionary<Clerk, TestChannel> _channels = [];
    private KvServer? _server;

    private TestStore()
    {
        _loop = new LoopThread("test store", ExceptionDispatchInfo.Throw, isPortable: true, _clock)
        {
            BetweenTurns = MoveClock,
        };
        Platform = new NodePlatform(
            _loop, _loop.Timers, new NoNetwork(), new MemoryDisk(), new OsEntropy(), NullLoggerFactory.Instance);
        Time = new TestTime(_loop.Timers, _activity);
        Clerk = CreateClerk();
    }

    /// <summary>A Clerk of the store. It is disposed with the store.</summary>
    public Clerk Clerk { get; }

    /// <summary>The time that <see cref="AdvanceAsync"/> moves, for the cache and for your own code.</summary>
    public TimeProvider Time { get; }

    private NodePlatform Platform { get; }

    /// <summary>Why the server has stopped, such as for an exception of its class; otherwise null.</summary>
    private string? Fault => ((IReplica?)_server?.Replica)?.Fault;

    /// <summary>Starts an empty store.</summary>
    public static Task<TestStore> StartAsync() => StartAsync(new KvOptions());

    /// <summary>Creates another Clerk, like that of a second instance. It is disposed with the store.</summary>
    public Clerk CreateClerk()
    {
        ObjectDisposedException.ThrowIf(_loop.IsStopped, this);
        var channel = new TestChannel(Platform, command => _server!.ExecuteAsync(command), () => Fault);
        // Keeping an unused session alive would take 432 writes for each day that a test skips.
        var options = RaftKvClient.Options(_self.Address) with { Observer = _activity, ClosesIdleSessions = true };
        var clerk = new Clerk(Platform, options, (_, _, _) => channel);
        _channels[clerk] = channel;
        return clerk;
    }

    /// <summary>
    /// Makes the store unreachable for one of its Clerks. Its calls retry until their timeout, so await them with
    /// <c>AdvanceUntilAsync</c>. Only the revocation of a lease fails at once, so that disposing a lock needs no time.
    /// </summary>
    /// <exception cref="ArgumentException">The Clerk is not one of this store.</exception>
    public void Disconnect(Clerk clerk) => Change(clerk, channel => channel.Disconnect());

    /// <summary>Lets a Clerk reach the store again. Calls that wait for a retry go on when time passes.</summary>
    /// <exception cref="ArgumentException">The Clerk is not one of this store.</exception>
    public void Reconnect(Clerk clerk) => Change(clerk, channel => channel.Reconnect());

    /// <summary>
    /// Applies a Clerk's next write of keys, but disconnects the Clerk before the answer. Unless you reconnect it
    /// within its timeout, the write throws <see cref="ClerkOutcomeUnknownException"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The Clerk is not one of this store.</exception>
    public void LoseNextAnswer(Clerk clerk) => Change(clerk, channel => channel.LosesNextAnswer = true);

    /// <summary>
    /// Lets time pass for the store and its Clerks, and completes when all have done what became due. A lease that
    /// nobody renews expires up to 100 ms after its time to live.
    /// </summary>
    /// <exception cref="InvalidOperationException">A method of a replicated class has stopped the server.</exception>
    public Task AdvanceAsync(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        return Advance(time, endsEarly: static () => false);
    }

    /// <summary>
    /// Lets time pass until a task ends, and throws the task's exception if it has one. Use it for code that waits for
    /// a timeout, a retry or a timer. Time stops between the calls of that code, so it may make several.
    /// </summary>
    /// <param name="task">The task. It has begun.</param>
    /// <param name="limit">The most time that passes. Default 10 minutes.</param>
    /// <exception cref="TimeoutException">The task does not end; the message says what it waits for.</exception>
    public async Task AdvanceUntilAsync(Task task, TimeSpan? limit = null)
    {
        ArgumentNullException.ThrowIfNull(task);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit ?? _defaultLimit, TimeSpan.Zero, nameof(limit));
        await new TaskDriver(_activity, Time, Advance).RunAsync(task, limit ?? _defaultLimit);
        await task;
    }

    /// <summary>Lets time pass until a task ends, like the other overload, and returns the task's result.</summary>
    /// <inheritdoc cref="AdvanceUntilAsync(Task, TimeSpan?)"/>
    public async Task<T> AdvanceUntilAsync<T>(Task<T> task, TimeSpan? limit = null)
    {
        await AdvanceUntilAsync((Task)task, limit);
        return await task;
    }

    /// <summary>Lets time pass until a call of a Clerk ends, like the other overloads.</summary>
    /// <inheritdoc cref="AdvanceUntilAsync(Task, TimeSpan?)"/>
    public Task<T> AdvanceUntilAsync<T>(ValueTask<T> task, TimeSpan? limit = null) =>
        AdvanceUntilAsync(task.AsTask(), limit);

    /// <summary>Disposes the Clerks, and stops the store.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var clerk in _channels.Keys)
            await clerk.DisposeAsync().OnLoopOrPool();
        _loop.Dispose();
        while (_goals.TryDequeue(out var goal))
            goal.Reached.SetException(new ObjectDisposedException(nameof(TestStore)));
    }

    internal static async Task<TestStore> StartAsync(KvOptions options)
    {
        var store = new TestStore();
        var server = new KvServerOptions
        {
            ClusterId = RaftKvClient.DefaultClusterId,
            Address = _self.Address,
            Replica = new() { Raft = new() { Id = _self.Id }, FirstStart = FirstStart.Founds(new([_self])) },
            KeyValue = options,
            Rpc = _noConnections,
        };
        store._server = await store.Clerk.OnLoopAsync(() => KvServer.StartAsync(server, store.Platform)).OnLoopOrPool();
        // The server elects itself and begins its history.
        await store.AdvanceAsync(TimeSpan.FromSeconds(2)).OnLoopOrPool();
        return store;
    }

    private void Change(Clerk clerk, Action<TestChannel> change)
    {
        ObjectDisposedException.ThrowIf(_loop.IsStopped, this);
        if (!_channels.TryGetValue(clerk, out var channel))
            throw new ArgumentException("This Clerk is not one of this test store.", nameof(clerk));
        _loop.Post(_ => change(channel), null);
    }

    private Task Advance(TimeSpan time, Func<bool> endsEarly)
    {
        ObjectDisposedException.ThrowIf(_loop.IsStopped, this);
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(
            _ => _goals.Enqueue(new Goal(long.CreateSaturating((Int128)_clock.Ticks + time.Ticks), endsEarly, reached)),
            null);
        return reached.Task;
    }

    /// <summary>Moves the clock to the next timer when the loop is idle, so that timers fire in their order.</summary>
    private void MoveClock()
    {
        if (!_goals.TryPeek(out var goal) || _loop.HasPosted)
            return;
        var dueMs = _loop.Timers.MillisecondsUntilDue();
        var left = goal.EndsEarly() ? 0 : goal.Ticks - _clock.Ticks;
        if (left > 0)
            _clock.Ticks += dueMs == Timeout.Infinite ? left : Math.Min(left, dueMs * TimeSpan.TicksPerMillisecond);
        else if (dueMs != 0 && Fault is { } fault)
            _goals.Dequeue().Reached.SetException(new InvalidOperationException($"In the test store, {fault}"));
        else if (dueMs != 0)
            _goals.Dequeue().Reached.SetResult();
        _loop.Post(static _ => { }, null);
    }

    private sealed record Goal(long Ticks, Func<bool> EndsEarly, TaskCompletionSource Reached);

    private sealed class ManualClock : TimeProvider
    {
        private readonly DateTimeOffset _start = DateTimeOffset.UtcNow;

        public long Ticks { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Ticks;

        public override DateTimeOffset GetUtcNow() => _start.AddTicks(Ticks);
    }

    private sealed class NoNetwork : INetwork, IDisposable
    {
        public IDisposable Listen(string address, Action<IConnection> accept) => this;

        public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
            new(new ConnectResult(null, "a test store has no network"));

        public void Dispose()
        {
        }
    }
}
