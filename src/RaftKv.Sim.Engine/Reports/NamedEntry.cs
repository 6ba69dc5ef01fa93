using System.Globalization;
using RaftKv.Sim.Timelines;

namespace RaftKv.Sim.Reports;

/// <summary>The log entry that a violation names, such as a committed entry that is lost.</summary>
internal static class NamedEntry
{
    /// <summary>Says what was committed at that index first, and what each server has there at the end.</summary>
    public static IEnumerable<Timeline.Section> SectionOf(Timeline timeline)
    {
        if (timeline.NamedEntry is not { } index)
            yield break;
        var first = timeline.States.FirstOrDefault(state => state.Commit >= index && EntryOf(state, index) is not null);
        if (first is null)
            yield break;
        var committed = EntryOf(first, index)!.Value;
        var text = string.Create(
            CultureInfo.InvariantCulture,
            $"{timeline.Lanes[first.Lane]} committed it at {first.At / 1e6:F6} s: {Words(committed)}. At the end:");
        var servers = timeline.States.GroupBy(state => state.Lane).OrderBy(lane => lane.Key)
            .Select(lane => $"{timeline.Lanes[lane.Key]}  {Compare(lane.Last(), committed)}");
        yield return new($"Entry {index}", text, [.. servers]) { IsAboveEvents = true };
    }

    private static string Compare(Timeline.State state, NodeLogEntry committed)
    {
        if (EntryOf(state, committed.Index) is { } own)
            return own == committed ? "has it" : $"has ANOTHER entry there: {Words(own)}";
        var last = state.Log is [.., var newest] ? newest.Index : state.Commit;
        return last < committed.Index
            ? $"LACKS it: its log ends with entry {last}"
            : "has that index in a snapshot, or too far back to show";
    }

    private static NodeLogEntry? EntryOf(Timeline.State state, long index) =>
        state.Log.Where(entry => entry.Index == index).Cast<NodeLogEntry?>().FirstOrDefault();

    private static string Words(NodeLogEntry entry) =>
        entry.Term == 0 ? entry.Text : $"{entry.Text} (term {entry.Term})";
}
