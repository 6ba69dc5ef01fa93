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
    private List<Operation> _queue = [];
    private List<Operation> _running = [];

    // Whether the queue is for the disk's thread, or for the loop at the end of its turn.
    private bool _isAwaited;
    private bool _isForLoop;

    // Whether the queue has an operation that can take long, and whether the running operations have one.
    private bool _isSlow;
    private bool _isRunningSlow;

    // Whether one of the two threads runs operations, and whether it is the loop's.
    private bool _isBusy;
    private bool _isLoopBusy;

    // How often the loop has run operations, and whether the other thread watches it.
    private long _visits;
    private bool _isWatched;
    private bool _isStopping;

    // About the shortest of the last flushes. On a busy machine, most of them also wait for a processor.
    private TimeSpan _flushTime;

    public DiskThread(string name, LoopThread loop)
    {
        _loop = loop;
        _loop.BetweenTurns = RunBetweenTurns;
        new Thread(Run) { Name = name, IsBackground = true }.Start();
    }

    /// <summary>Queues an operation that no caller waits for. It must not throw.</summary>
    /// <param name="effect">The operation.</param>
    /// <param name="isQuick">Whether the loop can wait for it: it usually takes less than a millisecond.</param>
    /// <returns><see langword="false"/> if the thread has been told to end.</returns>
    public bool TryEnqueue(Action effect, bool isQuick = false) => TryAdd(new Operation(effect, null), isQuick);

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
            _queue.Add(operation);
            _isSlow |= !isQuick;
            if (operation.Completion is null || _isAwaited)
                return true;
            _isForLoop = !_isSlow && !_isBusy && _flushTime < _fast && _loop.IsCurrent;
            if (!_isForLoop)
                WakeOther();
            return true;
        }
    }

    private void WakeOther()
    {
        (_isAwaited, _isForLoop) = (true, false);
        Monitor.Pulse(_gate);
    }

    /// <summary>Called by the loop's thread after each turn.</summary>
    private void RunBetweenTurns()
    {
        lock (_gate)
        {
            if (!_isForLoop)
                return;
            // A slow operation may have been queued after the flush.
            if (_isSlow || _loop.HasPosted)
            {
                WakeOther();
                return;
            }

            _isLoopBusy = true;
            _visits++;
            if (!_isWatched)
                Monitor.Pulse(_gate);
            _isWatched = true;
            Take();
        }

        RunTaken();
        lock (_gate)
        {
            _isBusy = false;
            if (_isLoopBusy)
            {
                _isLoopBusy = false;
                if (_isStopping || _isAwaited)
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
                while (_isBusy || !(_isAwaited || _isStopping))
                {
                    var visits = _visits;
                    if (Monitor.Wait(_gate, _isWatched ? PatienceMs : Timeout.Infinite))
                        continue;
                    if (visits != _visits)
                        continue;
                    _isWatched = false;
                    if (!_isLoopBusy)
                        continue;
                    _isLoopBusy = false;
                    _loop.TakeOver();
                    return true;
                }

                if (_queue.Count == 0)
                {
                    _ended.Set();
                    return false;
                }

                Take();
            }

            RunTaken();
            lock (_gate)
                _isBusy = false;
        }
    }

    private void Take()
    {
        (_queue, _running) = (_running, _queue);
        _isRunningSlow = _isSlow;
        (_isAwaited, _isForLoop, _isSlow, _isBusy) = (false, false, false, true);
    }

    private void RunTaken()
    {
        var began = Stopwatch.GetTimestamp();
        foreach (var operation in _running)
            Run(operation);
        _running.Clear();
        // A read or a rename can be fast on any disk, so it says nothing about flushes.
        if (_isRunningSlow)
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
}
