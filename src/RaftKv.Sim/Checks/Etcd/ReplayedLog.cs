using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A store that has applied a log, with the changes of all its revisions, even of compacted ones.</summary>
internal sealed class ReplayedLog
{
    private readonly Dictionary<long, List<KvItem>> _changes = [];

    /// <param name="store">The store, before it applies the log.</param>
    public ReplayedLog(KvStateMachine store)
    {
        Store = store;
        store.Applied += (index, _, _) => Note(index);
    }

    public KvStateMachine Store { get; }

    /// <summary>The index of the last command.</summary>
    public LogIndex LastIndex { get; private set; }

    /// <summary>Applies the log up to a step.</summary>
    public static ReplayedLog UpTo(LogStep? last, Sizes sizes)
    {
        ReplayedLog? log = null;
        LogStep.Replay(last, sizes, created: store => log = new ReplayedLog(store));
        return log!;
    }

    /// <summary>The keys that a revision has written or deleted, without the cluster's own ones.</summary>
    public IReadOnlyList<KvItem> ChangesAt(long revision) => _changes.GetValueOrDefault(revision, []);

    private void Note(LogIndex index)
    {
        LastIndex = index;
        if (Store.HasHistory && !_changes.ContainsKey(Store.Revision)
            && Store.ReadEvents(new KvScan(), Store.Revision).Events is { } events)
        {
            _changes[Store.Revision] =
                [.. events.Changes.Where(change => !change.Key.IsInternal).Select(change => change.Item)];
        }
    }
}
