using RaftKv.Classes;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Compares the timers of an instance before and after a step. All servers would share a mistake in running them, so no
/// comparison of states finds it.
/// </summary>
internal static class TimerCheck
{
    public const string Property = "timers run once, in order, and on time";

    // These limits are those of the manual.
    private const int TimersPerEntry = 100;
    private const int LeastRepetitionMs = 100;

    /// <summary>Says what an entry for the due timers has done wrong; null if there is nothing.</summary>
    /// <param name="before">The timers before the entry.</param>
    /// <param name="outcome">The outcome of the entry.</param>
    /// <param name="after">The timers after it.</param>
    /// <param name="nowMs">The time of the entry.</param>
    public static string? ProblemOfRun(PendingTimer[] before, CallOutcome outcome, PendingTimer[] after, long nowMs)
    {
        var ended = (outcome.Timers ?? []).Select(each => each.Timer).ToList();
        if (ended.Find(timer => timer.DueMs > nowMs) is { } early)
            return $"{Text(early)} runs at {nowMs} ms";
        if (ended.Find(timer => after.Any(left => left.Number == timer.Number)) is { } repeated)
            return $"{Text(repeated)} has run, and is still pending";
        if (!ended.SequenceEqual(ended.OrderBy(timer => timer.DueMs)))
            return $"the timers run in the order {string.Join(", ", ended.Select(Text))}";

        // An exception or the limit of an entry leaves the later timers to the next entry.
        var isCutShort = outcome.Failure is not null || ended.Count == TimersPerEntry;
        var reachedMs = isCutShort && ended is [.., var last] ? last.DueMs - 1 : nowMs;
        if (Array.Find(after, timer => timer.DueMs <= reachedMs) is { } skipped)
            return $"{Text(skipped)} is skipped at {nowMs} ms";
        var added = after.ExceptBy(before.Select(timer => timer.Number), timer => timer.Number);
        return added.FirstOrDefault(timer => timer.DueMs < nowMs + LeastRepetitionMs) is { } hasty
            ? $"a timer sets {Text(hasty)} at {nowMs} ms"
            : null;
    }

    /// <summary>Says which timer a new version has lost or moved; null if it has kept all.</summary>
    public static string? ProblemOfUpgrade(PendingTimer[] before, ClassInstance upgraded)
    {
        var kept = upgraded.Timers.All.Select(timer => (timer.Number, timer.DueMs)).ToHashSet();
        return Array.Find(before, timer => !kept.Contains((timer.Number, timer.DueMs))) is { } lost
            ? $"version {upgraded.Rules.Number} begins without {Text(lost)}"
            : null;
    }

    private static string Text(PendingTimer timer) => $"timer {timer.Number} for {timer.DueMs} ms";
}
