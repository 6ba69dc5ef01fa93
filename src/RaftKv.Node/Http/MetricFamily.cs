using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;

namespace RaftKv.Node.Http;

/// <summary>
/// The measurements of an instrument in Prometheus' format: help, type, and one line for each set of labels.
/// </summary>
internal abstract class MetricFamily(Instrument instrument, string type)
{
    /// <summary>The instrument's name.</summary>
    protected string Name { get; } = instrument.Name;

    /// <summary>Creates the family for an instrument.</summary>
    /// <exception cref="ArgumentException">
    /// This kind of instrument is not supported. The code that creates the instrument gets this exception at once.
    /// </exception>
    public static MetricFamily Of(Instrument instrument) => instrument switch
    {
        ObservableCounter<long> or ObservableCounter<double> => new Observed(instrument, "counter"),
        ObservableGauge<long> or ObservableGauge<double> => new Observed(instrument, "gauge"),
        Histogram<double> histogram => new Distribution(histogram),
        _ => throw new ArgumentException($"{instrument.Name} is a {instrument.GetType().Name}: not supported here."),
    };

    /// <summary>Adds a measurement. Called on the thread that measures.</summary>
    public abstract void Add(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags);

    /// <summary>Writes the help, the type and the values.</summary>
    public void WriteTo(StringBuilder text)
    {
        text.Append("# HELP ").Append(Name).Append(' ')
            .Append((instrument.Description ?? "").Replace("\\", "\\\\").Replace("\n", "\\n")).Append('\n');
        text.Append("# TYPE ").Append(Name).Append(' ').Append(type).Append('\n');
        WriteSamples(text);
    }

    /// <summary>Writes the lines with the values.</summary>
    protected abstract void WriteSamples(StringBuilder text);

    private static string Number(double value) =>
        double.IsPositiveInfinity(value) ? "+Inf" : value.ToString(CultureInfo.InvariantCulture);

    /// <summary>Writes labels without their braces.</summary>
    private static string Labels(ReadOnlySpan<KeyValuePair<string, object?>> tags) => string.Join(
        ',', tags.ToArray().Select(tag => $"{tag.Key}=\"{Escape($"{tag.Value}")}\""));

    private static string Escape(string label) =>
        label.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n");

    private static string Braced(string labels) => labels.Length == 0 ? "" : $"{{{labels}}}";

    /// <summary>An observable instrument. It reports all its values each time.</summary>
    private sealed class Observed(Instrument instrument, string type) : MetricFamily(instrument, type)
    {
        private readonly StringBuilder _samples = new();

        public override void Add(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
            _samples.Append(Name).Append(Braced(Labels(tags))).Append(' ').Append(Number(value)).Append('\n');

        protected override void WriteSamples(StringBuilder text)
        {
            text.Append(_samples);
            _samples.Clear();
        }
    }

    /// <summary>A histogram with a few sets of labels. The instrument's advice has its bucket boundaries.</summary>
    private sealed class Distribution(Histogram<double> histogram) : MetricFamily(histogram, "histogram")
    {
        private readonly double[] _limits =
            [.. histogram.Advice?.HistogramBucketBoundaries ?? [], double.PositiveInfinity];

        private readonly List<Series> _series = [];

        public override void Add(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            var bucket = 0;
            while (value > _limits[bucket])
                bucket++;
            lock (_series)
            {
                var series = Find(tags);
                series.Counts[bucket]++;
                series.Sum += value;
            }
        }

        protected override void WriteSamples(StringBuilder text)
        {
            List<Series> all;
            lock (_series)
                all = _series.ConvertAll(series => series with { Counts = [.. series.Counts] });
            foreach (var series in all.DefaultIfEmpty(new Series([], new long[_limits.Length])))
            {
                var (labels, total) = (Labels(series.Tags), 0L);
                for (var i = 0; i < _limits.Length; i++)
                {
                    total += series.Counts[i];
                    var bucket = $"{labels},le=\"{Number(_limits[i])}\"".TrimStart(',');
                    text.Append(CultureInfo.InvariantCulture, $"{Name}_bucket{Braced(bucket)} {total}\n");
                }

                text.Append(CultureInfo.InvariantCulture, $"{Name}_sum{Braced(labels)} {Number(series.Sum)}\n");
                text.Append(CultureInfo.InvariantCulture, $"{Name}_count{Braced(labels)} {total}\n");
            }
        }

        private Series Find(ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            foreach (var series in _series)
            {
                var isSame = series.Tags.Length == tags.Length;
                for (var i = 0; isSame && i < tags.Length; i++)
                    isSame = Equals(series.Tags[i].Value, tags[i].Value);
                if (isSame)
                    return series;
            }

            _series.Add(new Series([.. tags], new long[_limits.Length]));
            return _series[^1];
        }

        private sealed record Series(KeyValuePair<string, object?>[] Tags, long[] Counts)
        {
            public double Sum { get; set; }
        }
    }
}
