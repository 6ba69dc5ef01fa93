using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>Knows when each call of a connection last advanced. Its timeout counts from then.</summary>
/// <remarks>
/// A call can queue on the way out, in the server, and on the way back. The answer to a later call says nothing about
/// it: its request or its response may be lost, or its group may have no quorum.
/// </remarks>
internal sealed class CallProgress(TimeProvider time)
{
    /// <summary>A call that so many later ones have overtaken is in no queue with them.</summary>
    private const int RememberedSteps = 64;

    // Each step is progress for all calls after its number.
    private readonly Queue<(ulong Correlation, long At)> _steps = [];
    private (ProgressReport Report, long At)? _lastReport;
    private long? _allAdvancedAt;

    /// <summary>Notes progress that every call may have waited for, such as a part of a long response.</summary>
    public void AdvanceAll() => _allAdvancedAt = time.GetTimestamp();

    /// <summary>Notes that the calls behind this one have moved up.</summary>
    public void AdvanceAfter(ulong correlation)
    {
        if (_steps.Count == RememberedSteps)
            _steps.Dequeue();
        _steps.Enqueue((correlation, time.GetTimestamp()));
    }

    /// <summary>Notes what the server says.</summary>
    public void Add(ProgressReport report)
    {
        _lastReport = (report, time.GetTimestamp());
        if (report.ReceivesAfter is { } last)
            AdvanceAfter(last);
    }

    /// <summary>Whether the member with this address has reported progress within a time.</summary>
    public bool IsReportedBy(string member, TimeSpan within) =>
        _lastReport is var (report, at) && report.Address == member && time.GetElapsedTime(at) < within;

    /// <summary>Forgets what no later call can use.</summary>
    public void Clear()
    {
        _steps.Clear();
        _lastReport = null;
    }

    /// <inheritdoc cref="ICallOwner.AdvancedAt"/>
    public long? AdvancedAt(ulong correlation, bool isOnlyServer)
    {
        var latest = _allAdvancedAt;
        foreach (var step in _steps)
        {
            if (step.Correlation < correlation)
                latest = Later(latest, step.At);
        }

        if (_lastReport is not var (report, reportedAt))
            return latest;
        var isNamed = Array.BinarySearch(report.Advancing, correlation) >= 0
            || (isOnlyServer && Array.BinarySearch(report.Following, correlation) >= 0);
        return isNamed ? Later(latest, reportedAt) : latest;
    }

    private static long Later(long? one, long other) => Math.Max(one ?? other, other);
}
