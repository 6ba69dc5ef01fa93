using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>One lease in true time, from its grant to its end.</summary>
internal sealed class LeaseLife(long id, TimeSpan ttl)
{
    /// <summary>The log and timers count whole milliseconds.</summary>
    public static TimeSpan Rounding { get; } = TimeSpan.FromMilliseconds(3);

    public long Id => id;

    public TimeSpan Ttl => ttl;

    /// <summary>When the grant or the last renewal was committed.</summary>
    public TimeSpan CommittedAt { get; set; }

    /// <summary>When a client called the last grant or renewal that was acknowledged; null: none was.</summary>
    public TimeSpan? PromisedAt { get; set; }

    /// <summary>When the lease was revoked or expired; null: it lives.</summary>
    public TimeSpan? EndedAt { get; set; }

    public bool HasExpired { get; set; }

    /// <summary>Whether the workload has tried to revoke it, perhaps behind the back of its owner.</summary>
    public bool IsAttacked { get; set; }

    /// <summary>Says why the lease has expired too early; null if it has not.</summary>
    /// <param name="fastestPercent">How fast the servers' clocks can run, in per cent of true time.</param>
    public string? WhyEarly(int fastestPercent) =>
        HasExpired && EndedAt - PromisedAt is { } lived && lived + Rounding < ttl * 100 / fastestPercent
            ? $"lease {id:x} of {Seconds.Duration(ttl)} has expired {Seconds.Duration(lived)} after the call that "
                + "granted or renewed it"
            : null;
}
