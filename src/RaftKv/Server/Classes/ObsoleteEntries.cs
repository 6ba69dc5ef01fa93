using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// The entries that no server must replay again: those up to the beginning of a version, and those whose results
/// no longer count, by a verdict or the operator's choice. A snapshot replaces them at once, and the log keeps none of
/// them for followers.
/// </summary>
internal sealed class ObsoleteEntries
{
    private readonly Replica<KvResult> _replica;

    public ObsoleteEntries(Replica<KvResult> replica, bool acceptsReplay)
    {
        _replica = replica;
        Last = acceptsReplay ? replica.Raft.LastIndex : FindUpgradeBeforeSnapshot(replica.Raft);
    }

    /// <summary>The last of them; zero if there are none.</summary>
    public LogIndex Last { get; private set; }

    /// <summary>Whether all are applied, and the log still has some.</summary>
    public bool CanBeDropped => _replica.Raft.Log.BaseIndex < Last && Last <= _replica.Applied;

    public void OnApplied(LogIndex index, KvRequest request, ClassComparison comparison)
    {
        if (LeaderCalls.IsUpgrade(request) || comparison.SettledAt == index)
            Last = LogIndex.Max(Last, index);
    }

    /// <summary>Finds an upgrade among the entries before the snapshot. A stored log may have kept one.</summary>
    private static LogIndex FindUpgradeBeforeSnapshot(Raft raft)
    {
        for (var index = raft.Snapshot.Index; index > raft.Log.BaseIndex; index = index.Previous)
        {
            var entry = raft.Log[index];
            if (entry.Kind == EntryKind.Command && LeaderCalls.IsUpgrade(KvCommandCodec.Check(entry.Data).Request))
                return index;
        }

        return LogIndex.Zero;
    }
}
