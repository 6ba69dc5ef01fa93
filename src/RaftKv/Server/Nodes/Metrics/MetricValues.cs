using System.Diagnostics.Metrics;

namespace RaftKv.Server;

/// <summary>The buckets and labels that all meters of a node share.</summary>
internal static class MetricValues
{
    /// <summary>etcd's buckets from 1 ms on, and three smaller ones, because a fast disk flushes in 0.1 ms.</summary>
    public static IReadOnlyList<double> SecondsBuckets { get; } =
    [
        0.000_125, 0.000_25, 0.000_5, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024,
        2.048, 4.096, 8.192,
    ];

    public static Measurement<long> Labelled(long value, string name, string label) =>
        new(value, new KeyValuePair<string, object?>(name, label));
}
