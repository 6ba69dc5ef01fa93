using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Sends this node's <see cref="DiskReport"/>, and keeps the last one of each other node. Reports use the links that
/// Raft has opened, so each leader hears its followers, and they hear it.
/// </summary>
internal sealed class DiskReports(IDiskLinks links, TimeProvider time)
{
    /// <summary>A report counts for so many rounds. Its node may have gone back to a release that sends none.</summary>
    private const int RoundsOfReport = 10;

    private readonly Dictionary<NodeId, (ReceivedReport Received, long Timestamp, TimeSpan Life)> _reports = [];

    /// <summary>The shortage in the last report of this node; <see langword="null"/> if it sends none.</summary>
    public DiskShortage? Reported { get; private set; }

    /// <summary>The last report of another node; <see langword="null"/> if there is no recent one.</summary>
    public ReceivedReport? Of(NodeId other) =>
        _reports.TryGetValue(other, out var last) && time.GetElapsedTime(last.Timestamp) < last.Life
            ? last.Received
            : null;

    /// <summary>Keeps a report if its sender has a link. The number of links is bounded, and so is this one.</summary>
    /// <param name="sender">The other node.</param>
    /// <param name="received">Its report.</param>
    /// <param name="round">The time between two rounds.</param>
    public bool TryKeep(NodeId sender, ReceivedReport received, TimeSpan round)
    {
        if (!links.HasLinkTo(sender))
            return false;
        if (!_reports.ContainsKey(sender))
            ForgetNodesWithoutLink();
        _reports[sender] = (received, time.GetTimestamp(), RoundsOfReport * round);
        return true;
    }

    /// <summary>Sends a report. A node that knows nothing of its disk has none, and takes its last one back.</summary>
    public void Send(DiskReport? report)
    {
        if (report is not null || Reported is not null)
            links.Send(report ?? new DiskReport(DiskBalance.Unknown, DiskShortage.None));
        Reported = report?.Shortage;
    }

    private void ForgetNodesWithoutLink()
    {
        foreach (var other in _reports.Keys.Where(other => !links.HasLinkTo(other)).ToArray())
            _reports.Remove(other);
    }
}

/// <summary>The report of another node.</summary>
/// <param name="Report">The report.</param>
/// <param name="EndedBytes">The <see cref="VoterDisks.EndedBytes"/> at its arrival. It has those writes.</param>
internal readonly record struct ReceivedReport(DiskReport Report, long EndedBytes);
