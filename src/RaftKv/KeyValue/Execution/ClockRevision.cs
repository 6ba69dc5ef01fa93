namespace RaftKv.KeyValue;

/// <summary>How far a store is with its <see cref="ClockRevision"/>. Snapshots contain these numbers.</summary>
internal enum RevisionRaise : byte
{
    /// <summary>No restore or recovery has asked for it.</summary>
    None = 0,

    /// <summary>The store serves nobody until its leader has raised the revision.</summary>
    Due = 1,

    /// <summary>The revision is raised.</summary>
    Done = 2,
}

/// <summary>
/// The revision at which a restored or recovered store goes on: the microseconds since 2026. No store makes a revision
/// in each microsecond, so that is beyond all that clients have seen, whichever file was restored how often.
/// </summary>
/// <remarks>The members are restored at different times, so their first leader puts its clock into the log.</remarks>
internal static class ClockRevision
{
    /// <summary>The step of a store whose revision is ahead of the clock.</summary>
    public const long Step = 1_000_000_000_000;

    /// <summary>Half of what a double holds exactly, as in JSON clients. A right clock gets there in 2168.</summary>
    public const long Highest = 1L << 52;

    private static readonly DateTimeOffset _start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The revision for a time. It is at least 1.</summary>
    public static long Of(DateTimeOffset now) =>
        Math.Clamp((now - _start).Ticks / TimeSpan.TicksPerMicrosecond, 1, Highest);

    /// <summary>How far a revision moves ahead.</summary>
    public static long BumpOf(long revision, long clock) => clock > revision ? clock - revision : Step;
}
