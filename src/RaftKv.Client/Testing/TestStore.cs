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
/// time stands still, except in <see cref="AdvanceAsync"/>. Its Clerk has no methods of an administrator.
/// </summary>
public sealed class TestStore : IAsyncDisposable
{
    private static readonly Member _self = new(new NodeId(1), "test:1", MemberRole.Voter);

    private readonly ManualClock _clock = new();
    private readonly LoopThread _loop;
    private readonly Queue<(long Ticks, TaskCompletionSource Reached)> _goals = [];
    private KvServer? _server;

    private TestStore()
    {
        _loop = new LoopThread("test store", ExceptionDispatchInfo.Throw, isPortable: true, _clock)
        {
            BetweenTurns = MoveClock,
        };
        var options = RaftKvClient.Options(_self.Address);
        Platform = new NodePlatform(
            _loop, _loop.Timers, new NoNetwork(), new MemoryDisk(), new OsEntropy(), NullLoggerFactory.Instance);
        Clerk = Clerk.InNode(Platform, options, _self.Address, command => _server!.ExecuteAsync(command));
    }

    /// <summary>A Clerk of the store. It is disposed with the store.</summary>
    public Clerk Clerk { get; }

    private NodePlatform Platform { get; }

    /// <summary>Starts an empty store.</summary>
    public static Task<TestStore> StartAsync() => StartAsync(new KvOptions());

    /// <summary>
    /// Lets time pass for the store and its Clerk, and completes when both have done what became due. A lease that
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

    /// <summary>Disposes the Clerk, and stops the store.</summary>
    public async ValueTask DisposeAsync()
    {
        await Clerk.DisposeAsync();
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
