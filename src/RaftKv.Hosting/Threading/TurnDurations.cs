namespace RaftKv.Hosting.Threading;

/// <summary>
/// The longest turn of a loop in the last one to two minutes, including the running one. The loop writes it; any thread
/// may read it.
/// </summary>
internal sealed class TurnDurations(TimeProvider time)
{
    private readonly long _window = 60 * time.TimestampFrequency;
    private long _windowBegan = time.GetTimestamp();
    private long _began;
    private long _longest;
    private long _longestBefore;

    /// <summary>The longest turn.</summary>
    public TimeSpan Longest
    {
        get
        {
            var began = Volatile.Read(ref _began);
            var running = began == 0 ? 0 : time.GetTimestamp() - began;
            var longest = Math.Max(running, Math.Max(Volatile.Read(ref _longest), Volatile.Read(ref _longestBefore)));
            return time.GetElapsedTime(0, longest);
        }
    }

    /// <summary>Records that a turn begins.</summary>
    public void Begin() => Volatile.Write(ref _began, time.GetTimestamp());

    /// <summary>Records that the turn has ended.</summary>
    public void End()
    {
        var now = time.GetTimestamp();
        if (now - _windowBegan > _window)
            (_longestBefore, _longest, _windowBegan) = (_longest, 0, now);
        _longest = Math.Max(_longest, now - _began);
        Volatile.Write(ref _began, 0);
    }
}
