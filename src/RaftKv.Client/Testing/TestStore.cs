using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Hosting.Threading;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Client;

/// <summary>
/// A private store for a unit test: the real server, in this process and in memory, without a directory or a port. Its
/// time stands still, except in <see cref="AdvanceAsync"/>. Its Clerks have no methods of an administrator.
/// </summary>
public sealed class TestStore : IAsyncDisposable
{
    private static readonly Member _self = new(new NodeId(1), "test:1", MemberRole.Voter);

    private readonly ManualClock _clock = new();
    private readonly LoopThread _loop;
    private readonly Queue<(long Ticks, TaskCompletionSource Reached)> _goals = [];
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
        Clerk = CreateClerk();
    }

    /// <summary>A Clerk of the store. It is disposed with the store.</summary>
    public Clerk Clerk { get; }

    /// <summary>The time that <see cref="AdvanceAsync"/> moves, for the cache and for your own code.</summary>
    public TimeProvider Time => _loop.Timers;

    private NodePlatform Platform { get; }

    /// <summary>Starts an empty store.</summary>
    public static Task<TestStore> StartAsync() => StartAsync(new KvOptions());

    /// <summary>Creates another Clerk, like that of a second instance. It is disposed with the store.</summary>
    public Clerk CreateClerk()
    {
        ObjectDisposedException.ThrowIf(_loop.IsStopped, this);
        var channel = new TestChannel(Platform, command => _server!.ExecuteAsync(command));
        var clerk = new Clerk(Platform, RaftKvClient.Options(_self.Address), (_, _, _) => channel);
        _channels[clerk] = channel;
        return clerk;
    }

    /// <summary>
    /// Makes the store unreachable for one of its Clerks. Its calls retry until their time-out, so advance the time
    /// before you await one. Only the revocation of a lease fails at once, so that disposing a lock needs no time.
    /// </summary>
    /// <exception cref="ArgumentException">The Clerk is not one of this store.</exception>
    public void Disconnect(Clerk clerk) => Change(clerk, channel => channel.Disconnect());

    /// <summary>Lets a Clerk reach the store again. Calls that wait for a retry go on when time passes.</summary>
    /// <exception cref="ArgumentException">The Clerk is not one of this store.</exception>
    public void Reconnect(Clerk clerk) => Change(clerk, channel => channel.Reconnect());

    /// <summary>
    /// Applies a Clerk's next write of keys, but disconnects the Clerk before the answer. Unless you reconnect it
    /// within its time-out, the write throws <see cref="ClerkOutcomeUnknownException"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The Clerk is not one of this store.</exception>
    public void LoseNextAnswer(Clerk clerk) => Change(clerk, channel => channel.LosesNextAnswer = true);

    /// <summary>
    /// Lets time pass for the store and its Clerks, and completes when all have done what became due. A lease that
    /// nobody renews expires up to 100 ms after its time to live.
    /// </summary>
    public Task AdvanceAsync(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        ObjectDisposedException.ThrowIf(_loop.IsStopped, this);
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _loop.Post(_ => _goals.Enqueue((_clock.Ticks + time.Ticks, reached)), null);
        return reached.Task;
    }

    /// <summary>Disposes the Clerks, and stops the store.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var clerk in _channels.Keys)
            await clerk.DisposeAsync();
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
        };
        store._server = await store.Clerk.OnLoopAsync(() => KvServer.StartAsync(server, store.Platform));
        // The server elects itself and begins its history.
        await store.AdvanceAsync(TimeSpan.FromSeconds(2));
        return store;
    }

    private void Change(Clerk clerk, Action<TestChannel> change)
    {
        ObjectDisposedException.ThrowIf(_loop.IsStopped, this);
        if (!_channels.TryGetValue(clerk, out var channel))
            throw new ArgumentException("This Clerk is not one of this test store.", nameof(clerk));
        _loop.Post(_ => change(channel), null);
    }

    /// <summary>Moves the clock to the next timer when the loop is idle, so that timers fire in their order.</summary>
    private void MoveClock()
    {
        if (!_goals.TryPeek(out var goal) || _loop.HasPosted)
            return;
        var dueMs = _loop.Timers.MillisecondsUntilDue();
        var left = goal.Ticks - _clock.Ticks;
        if (left > 0)
            _clock.Ticks += dueMs == Timeout.Infinite ? left : Math.Min(left, dueMs * TimeSpan.TicksPerMillisecond);
        else if (dueMs != 0)
            _goals.Dequeue().Reached.SetResult();
        _loop.Post(static _ => { }, null);
    }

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
