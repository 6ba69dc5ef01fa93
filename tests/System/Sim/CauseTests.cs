using System.Xml.Linq;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Causes;
using RaftKv.Sim.Reports;
using Xunit;

namespace RaftKv.SystemTests.Sim;

public sealed class CauseTests
{
    [Fact]
    public void A_new_future_changes_only_the_random_choices_after_its_start()
    {
        var finder = CauseFinder.Of(Brief(5), _ => true)!;
        var fromEvent = finder.Failure.Events / 2;

        var future = finder.Run(fromEvent, future: 1, trace: true);

        Assert.Equal(
            finder.Failure.Trace.TakeWhile(line => line.Event < fromEvent),
            future.Trace.TakeWhile(line => line.Event < fromEvent));
        Assert.NotEqual(finder.Failure.TraceHash, future.TraceHash);
        Assert.Equal(future.TraceHash, finder.Run(fromEvent, future: 1).TraceHash);
        Assert.Equal(finder.Failure.TraceHash, finder.Run(finder.Failure.Events, future: 1).TraceHash);
    }

    [Fact]
    public void New_futures_confirm_the_deciding_event()
    {
        // A single event often decides if a second leader is elected within half a second.
        var found = Enumerable.Range(1, 40)
            .Select(seed => CauseFinder.Of(Brief((ulong)seed), result => result.Elections > 1))
            .OfType<CauseFinder>()
            .Select(finder => (Finder: finder, Event: finder.Find())).First(pair => pair.Event is not null);

        Assert.InRange(found.Event!.After - found.Event.Before, 0.25, 1);
        Assert.NotEmpty(found.Event.LinesOf(found.Finder.Failure));
        Assert.All(Contrast.Of(found.Finder, found.Event.Number), rare => Assert.InRange(rare.Share, 0, 0.25));
        var curve = XElement.Parse(CauseCurve.Of(found.Finder, found.Event));
        Assert.Equal(found.Finder.Shares.Count, curve.Elements("circle").Count());
        Assert.Contains(curve.Elements("text"), label => label.Value == $"event {found.Event.Number}");
        Assert.Contains(curve.Descendants("title"), point => point.Value == FormattableString.Invariant(
            $"{found.Event.Before:P0} of the futures from event {found.Event.Number} on fail"));
    }

    private static Schedule Brief(ulong seed) => Clusters.Brief(seed, TimeSpan.FromMilliseconds(500));
}
