using System.Diagnostics.Metrics;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Counts commands by operation and result. Counting is one increment on the loop; any thread may read.
/// </summary>
internal sealed class OperationCounts
{
    private const int Results = (int)KvStatus.Expired + 1;
    private readonly long[] _counts = new long[((int)LabelNames<KvOperation>.All[^1].Value + 1) * Results];

    /// <summary>The last response that told a client to retry. It explains a cluster that makes no progress.</summary>
    public KvReply? LastBusy { get; private set; }

    /// <summary>Counts the response to a client's command.</summary>
    public void Add(KvOperation operation, KvReply answer)
    {
        Add(operation, answer.Status);
        if (answer.Status == KvStatus.Busy)
            LastBusy = answer;
    }

    /// <summary>Counts a command.</summary>
    public void Add(KvOperation operation, KvStatus result) => _counts[IndexOf(operation, result)]++;

    /// <summary>How many commands have had this result.</summary>
    public long Of(KvOperation operation, KvStatus result) => _counts[IndexOf(operation, result)];

    /// <summary>
    /// Returns the number of successes of each operation, and of every other result that has occurred.
    /// </summary>
    public IEnumerable<Measurement<long>> Measure() => Measure(Of);

    /// <summary>The same for any counts.</summary>
    public static IEnumerable<Measurement<long>> Measure(Func<KvOperation, KvStatus, long> countOf) =>
        from operation in LabelNames<KvOperation>.All
        from result in LabelNames<KvStatus>.All
        let count = countOf(operation.Value, result.Value)
        where count > 0 || result.Value == KvStatus.Ok
        select new Measurement<long>(count, new("operation", operation.Label), new("result", result.Label));

    private static int IndexOf(KvOperation operation, KvStatus result) => ((int)operation * Results) + (int)result;
}
