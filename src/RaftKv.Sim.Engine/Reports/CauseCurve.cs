using System.Globalization;
using System.Text;
using RaftKv.Sim.Causes;

namespace RaftKv.Sim.Reports;

/// <summary>Draws the share of failing futures over the time at which they begin, as SVG.</summary>
internal static class CauseCurve
{
    private const double Left = 46;
    private const double Width = 640;
    private const double Top = 22;
    private const double Height = 120;

    /// <param name="finder">The finder, after its search.</param>
    /// <param name="deciding">The event that it has found; null: none.</param>
    public static string Of(CauseFinder finder, DecidingEvent? deciding)
    {
        var shares = new SortedDictionary<long, double>(finder.Shares.ToDictionary());
        // Show the shares that the text names: they come from more futures.
        if (deciding is not null)
            (shares[deciding.Number], shares[deciding.Number + 1]) = (deciding.Before, deciding.After);
        var trace = finder.Failure.Trace;
        var end = Math.Max(1, finder.Failure.FailedAtTicks ?? trace.LastOrDefault().TimeTicks);
        var svg = new StringBuilder();
        Add($"<svg id='curve' viewBox='0 0 {Left + Width + 40} {Top + Height + 24}' role='img' ");
        Add($"aria-label='The share of failing futures over the time at which they begin'>");
        foreach (var share in (double[])[0, 0.5, 1])
        {
            Add($"<line class='grid' x1='{Left}' x2='{Left + Width}' y1='{Y(share)}' y2='{Y(share)}'/>");
            Add($"<text x='{Left - 8}' y='{Y(share) + 4}' text-anchor='end'>{share:P0}</text>");
        }

        for (var quarter = 0; quarter <= 4; quarter++)
        {
            Add($"<text x='{Left + (Width * quarter / 4)}' y='{Y(0) + 18}' text-anchor='middle'>");
            Add($"{new TimeSpan(end * quarter / 4).TotalSeconds:F3} s</text>");
        }

        if (deciding is not null)
        {
            var x = X(deciding.Number + 1);
            Add($"<line class='deciding' x1='{x:F1}' x2='{x:F1}' y1='{Top - 6}' y2='{Y(0)}'/>");
            Add($"<text x='{x:F1}' y='{Top - 10}' text-anchor='middle'>event {deciding.Number}</text>");
        }

        Add($"<polyline points='");
        foreach (var (fromEvent, share) in shares)
            Add($"{X(fromEvent):F1},{Y(share):F1} ");
        Add($"'/>");
        foreach (var (fromEvent, share) in shares)
        {
            Add($"<circle cx='{X(fromEvent):F1}' cy='{Y(share):F1}' r='3'>");
            Add($"<title>{share:P0} of the futures from event {fromEvent} on fail</title></circle>");
        }

        return $"{svg}</svg>\n";

        void Add(FormattableString part) => svg.Append(part.ToString(CultureInfo.InvariantCulture));

        double X(long fromEvent) =>
            Left + (Width * Math.Min(end, trace.LastOrDefault(line => line.Event < fromEvent).TimeTicks) / end);

        static double Y(double share) => Top + (Height * (1 - share));
    }
}
