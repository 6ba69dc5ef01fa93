using System.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>
/// Follows the calls and timers of the code under test. That code runs on other threads, so only these show whether it
/// waits for the time of a <see cref="TestStore"/>, or is still at work. Any thread may use it.
/// </summary>
internal sealed class TestActivity : IClerkObserver
{
    private readonly Lock _gate = new();

    // The open calls and the running timers, each with a text for the user.
    private readonly Dictionary<object, string> _waits = new(ReferenceEqualityComparer.Instance);

    // When the last wait has ended; null if another one has begun since.
    private long? _endedAt;
    private long _ends;

    /// <summary>How many waits have ended.</summary>
    public long Ends => Interlocked.Read(ref _ends);

    /// <summary>Whether a call or a timer is open.</summary>
    public bool IsWaiting
    {
        get
        {
            lock (_gate)
                return _waits.Count > 0;
        }
    }

    /// <summary>Describes some of the open calls and timers.</summary>
    public IReadOnlyList<string> Waits
    {
        get
        {
            const int Shown = 3;
            lock (_gate)
                return [.. _waits.Values.Distinct().Take(Shown)];
        }
    }

    /// <summary>Whether a wait has ended within so much real time, and no other one has begun since.</summary>
    public bool MayStillReact(TimeSpan within)
    {
        lock (_gate)
            return _endedAt is { } ended && Stopwatch.GetElapsedTime(ended) < within;
    }

    public void Begin(object wait, string text)
    {
        lock (_gate)
        {
            _waits[wait] = text;
            _endedAt = null;
        }
    }

    public void End(object wait)
    {
        lock (_gate)
        {
            if (_waits.Remove(wait))
                Interrupt();
        }
    }

    /// <summary>Counts as the end of a wait, for a timer that fires and goes on.</summary>
    public void Interrupt()
    {
        lock (_gate)
        {
            _endedAt = Stopwatch.GetTimestamp();
            Interlocked.Increment(ref _ends);
        }
    }

    public void Invoked(ClerkOperation operation)
    {
        // Nobody awaits the renewals of a lock.
        if (operation.Kind != KvOperation.KeepLease)
            Begin(operation, $"{operation.Kind}");
    }

    public void Retrying(ClerkOperation operation, string problems)
    {
        lock (_gate)
        {
            if (_waits.ContainsKey(operation))
                _waits[operation] = $"{operation.Kind} ({problems})";
        }
    }

    public void Completed(ClerkOperation operation, in KvResult result) => End(operation);

    public void Failed(ClerkOperation operation, string reason) => End(operation);

    public void Unknown(ClerkOperation operation, string reason) => End(operation);
}
