using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>Clerks, virtual time, and servers "a", "b", "c" that a test answers for.</summary>
internal sealed class ClerkWorld : IDisposable
{
    private readonly SynchronizationContext? _before = SynchronizationContext.Current;
    private ulong _sessions;

    public ClerkWorld() => SynchronizationContext.SetSynchronizationContext(Loop);

    public TestLoop Loop { get; } = new();

    public FakeTimeProvider Time { get; } = new();

    public CountingEntropy Entropy { get; } = new();

    /// <summary>All attempts, in the order in which they were sent.</summary>
    public List<Attempt> Attempts { get; } = [];

    /// <summary>Servers that have not welcomed the Clerk.</summary>
    public HashSet<string> Silent { get; } = [];

    /// <summary>Addresses of channels that are open.</summary>
    public List<string> Open { get; } = [];

    /// <summary>Answers an attempt like a server; null: the attempt gets no answer.</summary>
    public Func<Attempt, RpcResult?> Answer { get; set; } = _ => null;

    /// <summary>How long the servers take for an answer to an attempt.</summary>
    public TimeSpan AnswerAfter { get; set; }

    /// <summary>The requests of administrators, with the addresses of the servers.</summary>
    public List<(string Address, AdministrationRequest Request)> Administered { get; } = [];

    /// <summary>The time-out of the last of those requests.</summary>
    public CallTimeout AdministratorsTimeout { get; private set; }

    /// <summary>Answers a request of an administrator.</summary>
    public Func<string, RpcResult> AnswerAdministrator { get; set; } = _ => Failed(RpcOutcome.NotSent);

    /// <summary>True to hide the requests that open, keep and close sessions. The sessions are 1, 2, 3 …</summary>
    public bool GrantsSessions { get; set; } = true;

    /// <summary>The time-out of the sessions.</summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromHours(1);

    public ClerkOptions Options { get; init; } = new() { Endpoints = ["a", "b", "c"], ClusterId = "test" };

    public long NowMs => (long)(Time.GetUtcNow() - Time.Start).TotalMilliseconds;

    public IEnumerable<string> Addresses => Attempts.Select(attempt => attempt.Address);

    public Clerk Clerk(IClerkObserver? observer = null)
    {
        // After a test's constructor, xunit wraps the context. The Clerk would take the wrapper for a user's context.
        SynchronizationContext.SetSynchronizationContext(Loop);
        var platform = new NodePlatform(Loop, Time, null!, null!, Entropy, NullLoggerFactory.Instance);
        return new Clerk(
            platform, Options with { Observer = observer }, (_, address, _) => new ScriptedChannel(this, address));
    }

    /// <summary>Lets time pass in steps of a millisecond, so that new timers also fire at the right time.</summary>
    public void Advance(int milliseconds)
    {
        Loop.Drain();
        for (var i = 0; i < milliseconds; i++)
        {
            Time.Advance(TimeSpan.FromMilliseconds(1));
            Loop.Drain();
        }
    }

    /// <summary>The result of an operation that ends within so many milliseconds.</summary>
    public T Within<T>(int milliseconds, ValueTask<T> operation)
    {
        var task = operation.AsTask();
        for (var i = 0; i <= milliseconds && !task.IsCompleted; i++)
            Advance(i == 0 ? 0 : 1);
        Assert.True(task.IsCompleted, "The operation has not ended.");
        return task.GetAwaiter().GetResult();
    }

    public void Within(int milliseconds, ValueTask operation) =>
        Within(milliseconds, new ValueTask<bool>(Finish(operation)));

    public static RpcResult Reply(KvStatus status, string? leader = null, string? detail = null) =>
        RpcResult.Replied(new KvReply(status, detail, leader));

    public static RpcResult Value(ReadOnlyMemory<byte>? value) =>
        RpcResult.Replied(new KvReply(new KvResult(KvStatus.Ok, value)));

    public static RpcResult Failed(RpcOutcome outcome) => RpcResult.Failed(outcome, "test");

    public static RpcResult Opened(ulong client, TimeSpan timeout) =>
        RpcResult.Replied(new KvReply(new KvResult(KvStatus.Ok) { Session = new KvSession(new(client), timeout) }));

    public void Dispose() => SynchronizationContext.SetSynchronizationContext(_before);

    private static async Task<bool> Finish(ValueTask operation)
    {
        await operation;
        return true;
    }

    private RpcResult Granted(KvCommand command) => command.Operation == KvOperation.OpenSession
        ? Opened(++_sessions, SessionTimeout)
        : Reply(KvStatus.Ok);

    internal sealed record Attempt(int Number, string Address, KvCommand Command, TimeSpan Timeout, long AtMs);

    /// <summary>Runs posted work when the test asks for it, by default on the thread of the test.</summary>
    internal sealed class TestLoop : NodeLoop
    {
        private readonly Queue<(SendOrPostCallback Callback, object? State)> _posts = [];

        public bool Inside { get; set; } = true;

        public bool Stopped { get; set; }

        public override bool IsCurrent => Inside;

        public override bool IsStopped => Stopped;

        public override void Post(SendOrPostCallback d, object? state) => _posts.Enqueue((d, state));

        /// <summary>Stops the loop and drops all posted work.</summary>
        public void Stop()
        {
            Stopped = true;
            _posts.Clear();
        }

        public void Drain()
        {
            var inside = Inside;
            Inside = true;
            while (_posts.TryDequeue(out var post))
                post.Callback(post.State);
            Inside = inside;
        }
    }

    /// <summary>Gives the client ids 1, 2, 3 …, and always the largest number of a range.</summary>
    internal sealed class CountingEntropy : IEntropy
    {
        private ulong _last;

        public int Below(int exclusiveMax) => exclusiveMax - 1;

        public ulong NextUInt64() => ++_last;
    }

    private sealed class ScriptedChannel : IKvChannel
    {
        private readonly ClerkWorld _world;
        private readonly string _address;
        private readonly List<TaskCompletionSource<RpcResult>> _waiting = [];

        public ScriptedChannel(ClerkWorld world, string address)
        {
            (_world, _address) = (world, address);
            world.Open.Add(address);
        }

        public bool IsOpen => !_world.Silent.Contains(_address);

        public Task<RpcResult> CallAsync(
            AdministrationRequest request, CallTimeout timeout, CancellationToken cancellationToken)
        {
            _world.Administered.Add((_address, request));
            _world.AdministratorsTimeout = timeout;
            return Task.FromResult(_world.AnswerAdministrator(_address));
        }

        public async Task<RpcResult> CallAsync(
            KvCommand command, CallTimeout timeout, CancellationToken cancellationToken)
        {
            Assert.True(_world.Loop.IsCurrent);
            Assert.Contains(_address, _world.Open);
            if (_world.GrantsSessions && command.Operation >= KvOperation.OpenSession)
                return _world.Granted(command);
            var attempt = new Attempt(_world.Attempts.Count, _address, command, timeout.First, _world.NowMs);
            _world.Attempts.Add(attempt);
            if (_world.Answer(attempt) is { } answer)
            {
                await Task.Delay(_world.AnswerAfter, _world.Time, CancellationToken.None);
                return answer;
            }

            var end = new TaskCompletionSource<RpcResult>();
            _waiting.Add(end);
            using var timer = _world.Time.CreateTimer(
                _ => end.TrySetResult(Failed(RpcOutcome.TimedOut)), null, timeout.First, Timeout.InfiniteTimeSpan);
            using var registration = cancellationToken.Register(() => end.TrySetResult(Failed(RpcOutcome.Cancelled)));
            return await end.Task;
        }

        public void AbandonCommands()
        {
            foreach (var end in _waiting.ToArray())
                end.TrySetResult(Failed(RpcOutcome.TimedOut));
        }

        public void Dispose()
        {
            Assert.True(_world.Open.Remove(_address));
            foreach (var end in _waiting)
                end.TrySetResult(Failed(RpcOutcome.ConnectionLost));
        }
    }
}
