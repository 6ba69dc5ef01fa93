using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The committed entries of the whole cluster. The first node that reports an index committed fixes the term of the
/// entry for ever. At that moment, a quorum of the configuration in force must have the entry on disk (paper §5.4.3).
/// </summary>
internal sealed class CommittedLog(NodeViews nodes)
{
    private readonly List<(Term Entry, Term Committer)> _entries = [default];

    /// <summary>The last index that any node has reported committed.</summary>
    public LogIndex LastIndex => new(_entries.Count - 1);

    /// <summary>The term of the committed entry at <paramref name="index"/>.</summary>
    public Term TermAt(LogIndex index) => _entries[(int)index.Value].Entry;

    /// <summary>The highest index that was committed in a term before <paramref name="term"/>.</summary>
    public LogIndex LastCommittedBefore(Term term)
    {
        var index = _entries.Count - 1;
        while (index > 0 && _entries[index].Committer >= term)
            index--;
        return new LogIndex(index);
    }

    /// <summary>Takes all entries of a snapshot for committed, with the term of its last one.</summary>
    public void BeginAt(SnapshotId snapshot) =>
        _entries.AddRange(Enumerable.Repeat((snapshot.Term, Term.Zero), (int)snapshot.Index.Value));

    /// <summary>Checks the report of a node that an entry is committed.</summary>
    public void Report(NodeView reporter, LogIndex index, Term term)
    {
        if (index <= LastIndex)
        {
            if (TermAt(index) != term)
                throw new InvariantViolationException("committed entries are immutable",
                    $"{reporter.Id} commits term {term} at index {index}, where term {TermAt(index)} is committed");
            return;
        }

        bool IsHolder(NodeId id) => Holds(nodes[id], index, term);
        if (!ConfigurationSafety.IsAgreed(reporter, IsHolder))
        {
            var holders = string.Join(' ', nodes.Select(node => node.Id).Where(IsHolder));
            throw new InvariantViolationException("committed entries are on the disks of a quorum",
                $"{reporter.Id} commits entry {index} of term {term}, which is on "
                + (holders.Length == 0 ? "no disk" : $"the disks of {holders} only") + "; the voters are "
                + string.Join(" or ", ConfigurationSafety.InForce(reporter).Select(each => each.Description)));
        }

        _entries.Add((term, reporter.Term));
    }

    /// <summary>
    /// A server that has lost its disk counts with the entries that it had acknowledged before. It cannot vote any
    /// more.
    /// </summary>
    private static bool Holds(NodeView? node, LogIndex index, Term term) =>
        node is not null
        && ((node.Durable >= index && node.TermAt(index) == term) || Holds(node.BeforeDiskLoss, index, term));
}
