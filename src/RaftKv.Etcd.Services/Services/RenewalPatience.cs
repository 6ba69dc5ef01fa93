using RaftKv.Etcd.Exit;

namespace RaftKv.Etcd.Services;

/// <summary>Decides which renewals may wait for others, to share their flush. Leases.md has the reasons.</summary>
internal sealed class RenewalPatience(Store store)
{
    // In multiples of the longest wait.
    private const int CountedTime = 4;
    private const int QuietTime = 8;
    private const int LeastRemainingTime = 60;

    // The renewals since a timestamp, and those of the interval before.
    private (long Since, int Count, int Before) _arrivals;

    // The time of the log, and the timestamp at which it was first seen.
    private (long Ms, long At) _logTime;

    private TimeSpan Patience => store.Limits.RenewalPatience;

    private TimeProvider Time => store.Platform.Time;

    /// <summary>Counts a renewal that has arrived, and says whether it may wait.</summary>
    public bool Allows(ClientConnection connection)
    {
        var now = Time.GetTimestamp();
        var areMany = Count(now) >= store.Limits.ManyRenewals;
        var remaining = LeastRemaining(now);
        return areMany && remaining >= LeastRemainingTime * Patience && !store.Mover.IsInTrouble
            && connection.RenewedAt is { } answered && Time.GetElapsedTime(answered, now) >= QuietTime * Patience;
    }

    private int Count(long now)
    {
        var elapsed = Time.GetElapsedTime(_arrivals.Since, now);
        if (elapsed >= CountedTime * Patience)
            _arrivals = (now, 0, elapsed < 2 * CountedTime * Patience ? _arrivals.Count : 0);
        return Math.Max(++_arrivals.Count, _arrivals.Before);
    }

    /// <summary>
    /// The time until the next lease ends. The log's time stands still between its entries, so the member's own clock
    /// continues it.
    /// </summary>
    private TimeSpan LeastRemaining(long now)
    {
        var machine = store.StateMachine;
        if (machine.TimeMs != _logTime.Ms)
            _logTime = (machine.TimeMs, now);
        return machine.State.Leases.NextDueMs is < long.MaxValue and var dueMs
            ? TimeSpan.FromMilliseconds(dueMs - _logTime.Ms) - Time.GetElapsedTime(_logTime.At, now)
            : TimeSpan.Zero;
    }
}
