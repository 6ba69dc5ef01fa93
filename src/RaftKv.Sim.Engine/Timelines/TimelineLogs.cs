namespace RaftKv.Sim.Timelines;

/// <summary>Finds the changes of the logs. Each state has the whole end of a log, which would fill the page.</summary>
internal static class TimelineLogs
{
    public static IEnumerable<Timeline.LogChange> Of(IEnumerable<Timeline.State> states)
    {
        var shown = new Dictionary<int, (IReadOnlyList<NodeLogEntry> Log, long Last)>();
        foreach (var state in states)
        {
            var (before, lastBefore) = shown.GetValueOrDefault(state.Lane, ([], 0));
            // A log without entries ends with its snapshot, which has only committed entries.
            var (first, last) = state.Log is [var oldest, ..]
                ? (oldest.Index, state.Log[^1].Index)
                : (state.Commit + 1, state.Commit);
            if (last == lastBefore && state.Log.SequenceEqual(before))
                continue;
            shown[state.Lane] = (state.Log, last);
            yield return new Timeline.LogChange(state.Lane, state.At, first, last, [.. state.Log.Except(before)]);
        }
    }
}
