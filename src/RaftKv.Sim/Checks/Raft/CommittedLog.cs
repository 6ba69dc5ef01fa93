using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The committed entries of the whole cluster. The first node that reports an index committed fixes the term of the
/// entry for ever. At that moment, a quorum of the configuration in force must have the entry on disk (paper §5.4.3).
/// </summary>
internal sealed class CommittedLog
{
    private readonly NodeViews _nodes;
    private readonly Func<NodeId, bool> _holds;
    private readonly List<(Term Entry, Term Committer)> _entries = [default];
    private LogIndex _index;
    private Term _term;

    public CommittedLog(NodeViews nodes) => (_nodes, _holds) = (nodes, Holds);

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

        (_index, _term) = (index, term);
        if (!ConfigurationSafety.IsAgreed(reporter, _holds))
        {
            var holders = string.Join(' ', _nodes.Select(node => node.Id).Where(_holds));
            throw new InvariantViolationException("committed entries are on the disks of a quorum",
                $"{reporter.Id} commits entry {index} of term {term}, which is on "
                + (holders.Length == 0 ? "no disk" : $"the disks of {holders} only") + "; the voters are "
                + string.Join(" or ", ConfigurationSafety.InForce(reporter).Select(each => each.Description)));
        }

        _entries.Add((term, reporter.Term));
    }

    private bool Holds(NodeId id) => Holds(_nodes[id]);

    /// <summary>
    /// A server that has lost its disk counts with the entries that it had acknowledged before. It cannot vote any
    /// more.
    /// </summary>
    private bool Holds(NodeView? node) =>
        node is not null
        && ((node.Durable >= _index && node.TermAt(_index) == _term) || Holds(node.BeforeDiskLoss));
}
