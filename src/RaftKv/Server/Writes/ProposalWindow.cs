using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Counts the proposals in progress, and says whether the leader's log has room for another one.</summary>
/// <remarks>Each lane may fill the window by itself. So the lanes share a link evenly, and none starves.</remarks>
internal sealed class ProposalWindow(Replica<KvResult> replica, LinkWindow window)
{
    /// <summary>While one long entry is flushed and acknowledged, a second one keeps the link busy.</summary>
    private const int LeastEntries = 2;

    /// <summary>A lane leaves one such part of the core's limit, so that the core does not refuse renewals.</summary>
    private const int SparedPart = 16;

    private readonly (int Entries, long Bytes)[] _lanes = new (int, long)[Enum.GetValues<WriteLane>().Length];
    private readonly long _mostBytes = MostBytesOf(replica.Raft.Options);

    public bool Fits(WriteLane lane, long bytes)
    {
        if (window.IsDraining)
            return false;
        var (entries, takenBytes) = _lanes[(int)lane];
        return entries < LeastEntries || (takenBytes < window.Bytes && takenBytes + bytes <= _mostBytes);
    }

    public void Take(WriteLane lane, long bytes)
    {
        if (Assertions.AreOn && replica is { HasWaiting: false, IsStopped: false } && _lanes[(int)lane] != default)
            throw Assertions.Failed($"the lane {lane} counts {_lanes[(int)lane]}, but no proposal waits");
        _lanes[(int)lane].Entries++;
        _lanes[(int)lane].Bytes += bytes;
    }

    public void Release(WriteLane lane, long bytes)
    {
        _lanes[(int)lane].Entries--;
        _lanes[(int)lane].Bytes -= bytes;
        if (Assertions.AreOn && _lanes[(int)lane] is not ((0, 0) or { Entries: > 0, Bytes: > 0 }))
            throw Assertions.Failed($"the lane {lane} counts {_lanes[(int)lane]} as its entries and bytes");
    }

    /// <summary>Whatever the bottleneck is, more than twice of what the core sends ahead would only wait.</summary>
    private static long MostBytesOf(RaftOptions options) => (long)Math.Min(
        2 * ((double)options.MaxInflightBytes + options.MaxAppendBytes),
        options.MaxUncommittedBytes - (options.MaxUncommittedBytes / SparedPart));
}
