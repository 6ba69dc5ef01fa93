using System.Globalization;
using System.Text.RegularExpressions;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>
/// A strict reader of Prometheus' text format: it refuses what Prometheus would refuse, and names that break its rules.
/// </summary>
internal sealed partial class MetricsText
{
    private readonly Dictionary<string, double> _samples = [];

    public MetricsText(string text)
    {
        Assert.EndsWith("\n", text, StringComparison.Ordinal);
        string name = "", type = "";
        var families = new HashSet<string>();
        foreach (var line in text[..^1].Split('\n'))
        {
            if (Help().Match(line) is { Success: true } help)
            {
                name = help.Groups[1].Value;
                Assert.True(families.Add(name), $"{name} comes twice");
                type = "";
            }
            else if (Type().Match(line) is { Success: true } declared)
            {
                Assert.Equal(name, declared.Groups[1].Value);
                type = declared.Groups[2].Value;
                // etcd has given some of its gauges the ending of a counter.
                if (!name.StartsWith("etcd_debugging_", StringComparison.Ordinal))
                    Assert.Equal(type == "counter", name.EndsWith("_total", StringComparison.Ordinal));
            }
            else
            {
                var sample = Sample().Match(line);
                Assert.True(sample.Success && type != "", $"not a sample: {line}");
                Assert.Matches($"^{name}{(type == "histogram" ? "_(bucket|sum|count)" : "")}$", sample.Groups[1].Value);
                Assert.True(_samples.TryAdd(sample.Groups[1].Value + sample.Groups[2].Value, Number(sample)), line);
            }
        }

        foreach (var count in _samples.Where(sample => sample.Key.EndsWith("_count", StringComparison.Ordinal)))
            CheckHistogram(count.Key[..^"_count".Length], count.Value);
    }

    public IReadOnlyDictionary<string, double> Samples => _samples;

    public double this[string sample] => _samples[sample];

    private static double Number(Match sample) =>
        double.Parse(sample.Groups[3].Value, NumberStyles.Float, CultureInfo.InvariantCulture);

    private void CheckHistogram(string name, double count)
    {
        var buckets = _samples.Where(sample => sample.Key.StartsWith($"{name}_bucket", StringComparison.Ordinal))
            .Select(sample => sample.Value).ToArray();
        Assert.Equal(buckets.Order(), buckets);
        Assert.Equal(count, buckets[^1]);
        Assert.Equal(count, _samples[$"{name}_bucket{{le=\"+Inf\"}}"]);
    }

    [GeneratedRegex(@"^# HELP ([a-z][a-z0-9_]*) \S.*\.$")]
    private static partial Regex Help();

    [GeneratedRegex(@"^# TYPE ([a-z][a-z0-9_]*) (counter|gauge|histogram)$")]
    private static partial Regex Type();

    [GeneratedRegex(
        """^([a-z][a-z0-9_]*)((?:\{[A-Za-z_]+="[^"\\]*"(?:,[A-Za-z_]+="[^"\\]*")*\})?) ([0-9.]+(?:e.[0-9]+)?)$""")]
    private static partial Regex Sample();
}
