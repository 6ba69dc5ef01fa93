using System.Globalization;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Timelines;

namespace RaftKv.Sim.Reports;

/// <summary>The result of a <see cref="CauseFinder"/> in words.</summary>
internal static class CauseText
{
    /// <summary>Describes a complete search that has found no event.</summary>
    public static string NoDecidingEvent(CauseFinder finder) => "No single event made the failure likely. "
        + (finder.Shares[0] >= 0.5 ? "It was likely from the start." : "Several events contributed to it.");

    /// <summary>Describes the event that made a failure likely.</summary>
    public static IEnumerable<string> Explain(CauseFinder finder, DecidingEvent found)
    {
        yield return string.Create(
            CultureInfo.InvariantCulture,
            $"Event {found.Number} made the failure likely. Of {found.Futures} random futures that begin before it, "
            + $"{found.Before:P0} fail; of those that begin after it, {found.After:P0} fail.");
        var own = found.LinesOf(finder.Failure);
        foreach (var line in own)
            yield return Timeline.Describe(line, finder.Failure.Vocabulary);
        var contrast = Contrast.Of(finder, found.Number).Select(rare => rare.Line).Except(own).ToArray();
        if (contrast.Length > 0)
            yield return "After that, the failing run did this, and most futures that pass did not:";
        foreach (var line in contrast)
            yield return Timeline.Describe(line, finder.Failure.Vocabulary);
    }
}
