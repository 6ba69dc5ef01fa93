using System.Globalization;

namespace RaftKv.Server;

/// <summary>
/// A health check that may never complete. It runs at most once a second, and concurrent callers share the result. So
/// any number of probes costs the same. Use it on the loop only.
/// </summary>
/// <param name="time">The loop's clock.</param>
/// <param name="whileWaiting">What to report while the check has no result; <see langword="null"/>: no problem.</param>
/// <param name="ask">Runs the check. The result is the problem; <see langword="null"/> if there is none.</param>
internal sealed class HealthCheck(TimeProvider time, string? whileWaiting, Func<Task<string?>> ask)
{
    /// <summary>For how long a result is used, and the least time that a caller waits for it.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private TaskCompletionSource<string?>? _result;
    private bool _isRunning;
    private long _began;

    /// <summary>How long a caller waits for the result.</summary>
    public TimeSpan LongestWait { get; init; } = Timeout;

    /// <summary>The problem of a run that is overdue. Reading it begins no run.</summary>
    public string? Stall => _isRunning && _result!.Task.IsCompleted ? Overdue() : null;

    /// <summary>Formats how long something has lasted.</summary>
    public static string For(string what, TimeSpan duration) =>
        string.Create(CultureInfo.InvariantCulture, $"{what} for {duration.TotalSeconds:0.0} s");

    /// <summary>The problem, within <see cref="LongestWait"/>; <see langword="null"/> if there is none.</summary>
    public Task<string?> RunAsync()
    {
        if (_result is null || (!_isRunning && time.GetElapsedTime(_began) >= Timeout))
            Begin(_result = new TaskCompletionSource<string?>());
        return _isRunning && _result.Task.IsCompleted ? Task.FromResult(Overdue()) : _result.Task;
    }

    private string? Overdue() => whileWaiting is null ? null : For(whileWaiting, time.GetElapsedTime(_began));

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Begin(TaskCompletionSource<string?> result)
    {
        (_isRunning, _began) = (true, time.GetTimestamp());
        using var timer = time.CreateTimer(
            _ => result.TrySetResult(Overdue()), null, LongestWait, System.Threading.Timeout.InfiniteTimeSpan);
        string? problem;
        try
        {
            problem = await ask();
        }
        catch (ObjectDisposedException)
        {
            problem = "the node has stopped";
        }

        _isRunning = false;
        // A late result says nothing about the present, so the next caller asks again.
        if (!result.TrySetResult(problem))
            _result = null;
    }
}
