using RaftKv.Sim.Timelines;

namespace RaftKv.Sim.Reports;

/// <summary>
/// Chooses the part of a run that a report shows first: the cause, the operations that contradict each other, and the
/// last exchange of messages before the failure. Runs mostly wait, so a picture of everything would squeeze those
/// events into a few pixels.
/// </summary>
internal static class DecisiveEvents
{
    private const int MessagesLeast = 2;
    private const int MessagesMost = 24;

    /// <summary>A view that is this many times as long as the events makes them hard to read.</summary>
    private const int TooLongFactor = 4;

    /// <summary>Returns the time from which to show the run. It includes all incidents if there is room.</summary>
    /// <param name="timeline">The run, which opens at its first incident.</param>
    /// <param name="causeAt">The time of the event that made the failure likely; null: there is none.</param>
    public static long StartOf(Timeline timeline, long? causeAt)
    {
        var firstIncident = timeline.OpensAt ?? 0;
        var start = Math.Min(StartOfLastExchange(timeline) ?? firstIncident, causeAt ?? timeline.End);
        start = timeline.Operations.Where(each => each.IsWrong).Select(each => each.From).Append(start).Min();
        return IsTooEarly(firstIncident, start, timeline.End) ? start : Math.Min(start, firstIncident);
    }

    /// <summary>Goes back from the end to a long pause between messages; null if the run has hardly any.</summary>
    private static long? StartOfLastExchange(Timeline timeline)
    {
        var times = timeline.Messages.Where(message => message.Kind != Timeline.Message.Heartbeat)
            .Select(message => message.Sent).OrderDescending().Take(MessagesMost).ToArray();
        if (times.Length < MessagesLeast)
            return null;
        var longPause = (timeline.End - times[^1]) / 10;
        for (var count = MessagesLeast; count < times.Length; count++)
        {
            var (earlier, start) = (times[count], times[count - 1]);
            if (start - earlier > longPause && IsTooEarly(earlier, start, timeline.End))
                return start;
        }

        return times[^1];
    }

    private static bool IsTooEarly(long from, long events, long end) => end - from > (end - events) * TooLongFactor;
}
