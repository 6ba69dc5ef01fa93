using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>The budget of one operation: its time, its cancellation, and the attempts until the next pause.</summary>
internal sealed class OperationBudget
{
    private readonly TimeProvider _time;
    private readonly TimeSpan _timeout;
    private readonly IClerkObserver? _observer;
    private readonly ClerkOperation? _operation;
    private readonly KnownServers _known;
    private readonly Backoff _backoff;
    private readonly Action? _roundFailed;
    private readonly long _began;
    private int _triesUntilPause;

    /// <param name="platform">The clock, and the random numbers for pauses.</param>
    /// <param name="options">The lengths of pauses, and the observer of retries.</param>
    /// <param name="servers">The known servers. One round tries each of them.</param>
    /// <param name="operation">
    /// The operation; <see langword="null"/> for a request that the Clerk makes for itself.
    /// </param>
    /// <param name="timeout">The time limit; <see cref="Timeout.InfiniteTimeSpan"/>: none.</param>
    /// <param name="stop">Ends the operation at once.</param>
    public OperationBudget(
        NodePlatform platform, ClerkOptions options, KnownServers servers, ClerkOperation? operation,
        TimeSpan timeout, CancellationToken stop)
    {
        (_time, _observer, _known, _operation, _timeout, Stop) =
            (platform.Time, options.Observer, servers, operation, timeout, stop);
        _roundFailed = options.RoundFailed;
        _backoff = new Backoff(options.MinBackoff, options.MaxBackoff, platform.Entropy);
        _triesUntilPause = TriesPerRound;
        // An operation may have asked for the map of the shards first, and that time counts, too.
        _began = operation?.BeganAt ?? platform.Time.GetTimestamp();
        if (operation?.Servers is { } some)
            Servers = new ServerTurn(some, (int)(operation.Number % some.Count));
    }

    /// <summary>Ends the operation at once.</summary>
    public CancellationToken Stop { get; }

    /// <summary>How long the servers of all attempts together may wait before they answer.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>How long the server of the next attempt may wait, in the whole milliseconds of a request.</summary>
    public TimeSpan WaitLeft
    {
        get
        {
            var left = Wait - Elapsed;
            return left > TimeSpan.Zero ? RoundUp(left) : TimeSpan.Zero;
        }
    }

    /// <summary>The last problem of each server.</summary>
    public ServerProblems Problems { get; } = new();

    /// <summary>The servers that may answer; <see langword="null"/>: the leader only.</summary>
    public ServerTurn? Servers { get; }

    /// <summary>Whether there must be no further attempt.</summary>
    public bool IsOver => Stop.IsCancellationRequested || IsRefused || TimeLeft <= TimeSpan.Zero;

    /// <summary>Whether every server that may answer has refused the Clerk.</summary>
    public bool IsRefused => Problems.AllRefuse(_operation?.Servers ?? _known.Addresses);

    /// <summary>Whether every attempt goes to the same server.</summary>
    public bool HasOneServer => (_operation?.Servers ?? _known.Addresses).Count == 1;

    /// <summary>The time since the operation began.</summary>
    public TimeSpan Elapsed => _time.GetElapsedTime(_began);

    /// <summary>The remaining time.</summary>
    public TimeSpan TimeLeft => _timeout == Timeout.InfiniteTimeSpan
        ? TimeSpan.MaxValue
        : _timeout - Elapsed;

    /// <summary>At least two, so that a single server is retried at once when its connection breaks.</summary>
    private int TriesPerRound => Math.Max(2, _known.Addresses.Count);

    /// <summary>Records a failed attempt. Pauses after a full round, or if <paramref name="pause"/> is set.</summary>
    public async Task FailedAsync(bool pause)
    {
        // The cluster may have been restored. Its map brings the new fingerprint for the next operation.
        if (IsRefused)
            _roundFailed?.Invoke();
        if (!pause && --_triesUntilPause > 0)
            return;
        _triesUntilPause = TriesPerRound;
        if (_operation is not null)
            _observer?.Retrying(_operation, $"{Problems}");
        var longest = _backoff.Next();
        if (IsOver)
            return;
        if (!pause)
            _roundFailed?.Invoke();
        var left = TimeLeft;
        try
        {
            await Task.Delay(RoundUp(left < longest ? left : longest), _time, Stop);
        }
        catch (OperationCanceledException)
        {
            // The caller ends the operation and reports the reason.
        }
    }

    /// <summary>Waits until the task completes or the budget is used up.</summary>
    public async Task WaitAsync(TaskCompletionSource something)
    {
        if (IsOver)
            return;
        var left = TimeLeft is var limited && limited == TimeSpan.MaxValue
            ? Timeout.InfiniteTimeSpan
            : RoundUp(limited);
        using var timer = _time.CreateTimer(
            static state => ((TaskCompletionSource)state!).TrySetResult(), something, left, Timeout.InfiniteTimeSpan);
        using var registration = Stop.Register(
            static state => ((TaskCompletionSource)state!).TrySetResult(), something);
        await something.Task;
    }

    /// <summary>Timers count whole milliseconds. Without rounding up, a shorter pause would be none.</summary>
    private static TimeSpan RoundUp(TimeSpan pause) =>
        TimeSpan.FromMilliseconds((pause.Ticks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond);
}
