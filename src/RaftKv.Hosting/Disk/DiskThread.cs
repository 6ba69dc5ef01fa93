using System.Diagnostics;
using RaftKv.Hosting.Threading;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Runs disk operations in order. Operations without a waiting caller stay queued until one with a caller arrives, so a
/// write and its flush cost one wake-up. Completions are posted to the loop.
/// </summary>
/// <remarks>
/// While the disk is fast, the loop's own thread writes and flushes between two turns, which saves two wake-ups for
/// each flush. This must never stop the loop for long. So there are two threads and two roles: one thread runs the
/// loop, the other one waits here. If a flush takes too long, the waiting thread takes over the loop, and the thread
/// that is stuck in the flush becomes the disk's.
/// </remarks>
internal sealed class DiskThread : IDisposable
{
    /// <summary>After one to two times this long, the other thread takes over the loop.</summary>
    private const int PatienceMs = 20;

    /// <summary>A disk whose flushes take longer than this is left to the other thread.</summary>
    private static readonly TimeSpan _fast = TimeSpan.FromMilliseconds(1);

    private readonly object _gate = new();
    private readonly LoopThread _loop;
    private readonly ManualResetEventSlim _ended = new();
    private Batch _queue = new();
    private Batch _running = new();
    private QueueState _queueState;
    private Runner _runner;

    // How often the loop has run operations, and whether the other thread watches it.
    private long _visits;
    private bool _isWatched;
    private bool _isStopping;

    // About the shortest of the last flushes. On a busy machine, most of them also wait for a processor.
    private TimeSpan _flushTime;

    /// <param name="name">The name of the thread.</param>
    /// <param name="loop">The loop.</param>
    /// <param name="hasQuickOperations">Whether some are. Only one thread of a loop can have them.</param>
    public DiskThread(string name, LoopThread loop, bool hasQuickOperations = true)
    {
        _loop = loop;
        if (hasQuickOperations)
            _loop.BetweenTurns = RunBetweenTurns;
        loop.Cultures.CreateThread(name, Run).UnsafeStart();
    }

    /// <summary>What happens to the queued operations next.</summary>
    private enum QueueState
    {
        /// <summary>No caller waits for them, so they stay queued.</summary>
        Collecting,

        /// <summary>A caller waits, and the loop's thread runs them at the end of its turn.</summary>
        ForLoop,

        /// <summary>A caller waits, and the disk's thread has been woken to run them.</summary>
        ForDiskThread,
    }

    /// <summary>The thread that is running operations. There is never more than one.</summary>
    private enum Runner
    {
        None,

        /// <summary>The loop's thread. If it takes too long, it becomes the disk's thread while it runs.</summary>
        Loop,
        DiskThread,
    }

    private bool IsDiskThreadWanted => _queueState == QueueState.ForDiskThread || _isStopping;

    /// <summary>Queues an operation that no caller waits for. It must not throw.</summary>
    /// <param name="effect">The operation.</param>
    /// <param name="isQuick">Whether the loop can wait for it: it usually takes less than a millisecond.</param>
    /// <returns><see langword="false"/> if the thread has been told to end.</returns>
    public bool TryEnqueue(Action effect, bool isQuick = false) => TryAdd(new Operation(effect, null), isQuick);

    /// <summary>Like <see cref="TryEnqueue"/>, but the operation does not wait for a later one.</summary>
    public bool TryStart(Action effect) => TryAdd(new Operation(effect, new TaskCompletionSource()), isQuick: false);

    /// <summary>Queues an operation and waits until it is done.</summary>
    /// <param name="effect">The operation.</param>
    /// <param name="isQuick">Whether the loop can wait for it: it usually takes less than a millisecond.</param>
    /// <exception cref="IOException">The operation failed.</exception>
    public ValueTask RunAsync(Action effect, bool isQuick = false)
    {
        var completion = new TaskCompletionSource();
        ObjectDisposedException.ThrowIf(!TryAdd(new Operation(effect, completion), isQuick), this);
        return new ValueTask(completion.Task);
    }

    /// <summary>Finishes the queued operations, then ends the thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        _ended.Wait();
    }

    private bool TryAdd(in Operation operation, bool isQuick)
    {
        lock (_gate)
        {
            if (_isStopping)
                return false;
            _queue.Operations.Add(operation);
            _queue.IsSlow |= !isQuick;
            if (operation.Completion is null || _queueState == QueueState.ForDiskThread)
                return true;
            if (!_queue.IsSlow && _runner == Runner.None && _flushTime < _fast && _loop.IsCurrent)
                _queueState = QueueState.ForLoop;
            else
                WakeOther();
            return true;
        }
    }

    private void WakeOther()
    {
        _queueState = QueueState.ForDiskThread;
        Monitor.Pulse(_gate);
    }

    /// <summary>Called by the loop's thread after each turn.</summary>
    private void RunBetweenTurns()
    {
        lock (_gate)
        {
            if (_queueState != QueueState.ForLoop)
                return;
            // A slow operation may have been queued after the flush.
            if (_queue.IsSlow || _loop.HasPosted)
            {
                WakeOther();
                return;
            }

            _visits++;
            if (!_isWatched)
                Monitor.Pulse(_gate);
            _isWatched = true;
            Take(Runner.Loop);
        }

        RunTaken();
        lock (_gate)
        {
            var isStillLoop = _runner == Runner.Loop;
            _runner = Runner.None;
            if (isStillLoop)
            {
                if (IsDiskThreadWanted)
                    Monitor.Pulse(_gate);
                return;
            }
        }

        // The other thread has taken over the loop.
        _ = ServeDisk();
    }

    private void Run()
    {
        if (ServeDisk())
            _loop.Run();
    }

    /// <summary>Runs operations on this thread until it must run the loop, or until the end.</summary>
    /// <returns>Whether it must run the loop.</returns>
    private bool ServeDisk()
    {
        while (true)
        {
            lock (_gate)
            {
                while (_runner != Runner.None || !IsDiskThreadWanted)
                {
                    var visits = _visits;
                    if (Monitor.Wait(_gate, _isWatched ? PatienceMs : Timeout.Infinite))
                        continue;
                    if (visits != _visits)
                        continue;
                    _isWatched = false;
                    if (_runner != Runner.Loop)
                        continue;
                    _runner = Runner.DiskThread;
                    _loop.TakeOver();
                    return true;
                }

                if (_queue.Operations.Count == 0)
                {
                    _ended.Set();
                    return false;
                }

                Take(Runner.DiskThread);
            }

            RunTaken();
            lock (_gate)
                _runner = Runner.None;
        }
    }

    private void Take(Runner runner)
    {
        (_queue, _running) = (_running, _queue);
        (_queue.IsSlow, _queueState, _runner) = (false, QueueState.Collecting, runner);
    }

    private void RunTaken()
    {
        var began = Stopwatch.GetTimestamp();
        foreach (var operation in _running.Operations)
            Run(operation);
        _running.Operations.Clear();
        // A read or a rename can be fast on any disk, so it says nothing about flushes.
        if (_running.IsSlow)
            return;
        var time = Stopwatch.GetElapsedTime(began);
        var limit = (_flushTime * 1.1) + TimeSpan.FromMicroseconds(1);
        _flushTime = time < limit ? time : limit;
    }

    private void Run(in Operation operation)
    {
        var completion = operation.Completion;
        Exception? failure = null;
        try
        {
            operation.Effect();
        }
#pragma warning disable CA1031 // The exception is passed on to the caller.
        catch (Exception exception) when (completion is not null)
#pragma warning restore CA1031
        {
            failure = exception is UnauthorizedAccessException
                ? new IOException(exception.Message, exception)
                : exception;
        }

        if (completion is null)
            return;
        if (failure is null)
            _loop.Post(static state => ((TaskCompletionSource)state!).SetResult(), completion);
        else
            _loop.Post(_ => completion.SetException(failure), null);
    }

    private readonly record struct Operation(Action Effect, TaskCompletionSource? Completion);

    /// <summary>Operations that one thread runs in one go.</summary>
    private sealed class Batch
    {
        public List<Operation> Operations { get; } = [];

        /// <summary>Whether one of them can take long.</summary>
        public bool IsSlow { get; set; }
    }
}
