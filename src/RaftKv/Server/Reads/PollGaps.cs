using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Goes on watching a quiet range between two polls of a Clerk. A member that catches up may apply many revisions and
/// their compaction within that round trip, and the next poll would then begin at a compacted revision.
/// </summary>
internal sealed class PollGaps(Replica<KvResult> replica, WaitingWatches waiting, TimeProvider time)
{
    private readonly Dictionary<(KvScan Range, long Revision), WaitingWatches.Waiting> _gaps = [];

    /// <summary>Notes a poll that ends without changes. The next one has an election timeout to arrive.</summary>
    public void Begin(KvScan range, long next)
    {
        var hasAll = replica.Condition.IsCurrent && replica.Applied >= replica.Raft.CommitIndex;
        if (hasAll || _gaps.ContainsKey((range, next)))
            return;
        var watch = _gaps[(range, next)] = waiting.Subscribe(range, next, static _ => { });
        replica.Background.Run(stop => Task.Delay(replica.Raft.Options.ElectionTimeout, time, stop), then: () =>
        {
            _gaps.Remove((range, next));
            waiting.Cancel(watch);
        });
    }

    /// <summary>The revision from which on a poll must read. Earlier ones have nothing in its range.</summary>
    public long StartOf(KvScan range, long revision) =>
        _gaps.Count > 0 && _gaps.TryGetValue((range, revision), out var watch) ? waiting.NextOf(watch) : revision;
}
