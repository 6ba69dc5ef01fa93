namespace RaftKv.Consensus;

// A leader has an entry that the builds of a majority cannot read, so it can never commit again. It also has the
// longest log, and would win the next election. So it steps down, and stands only after the others have had their turn.
public sealed partial class Raft
{
    /// <summary>The commit index at which this server has last stepped down for a refused entry.</summary>
    private LogIndex? _commitAtRefusal;

    private void OnEntryRefused(Term term)
    {
        if (Role != Role.Leader || term != Term)
            return;
        StepDown(NoticeKind.EntryRefused);
        _commitAtRefusal = CommitIndex;
        StandLastIfRefused();
    }

    /// <summary>The next leader may have the entry, too. Two such servers must not take turns forever.</summary>
    private void StandLastIfRefused()
    {
        if (CommitIndex == _commitAtRefusal)
            _electionTimer.WaitForAllOthers(_now, DiskStretch);
    }
}
