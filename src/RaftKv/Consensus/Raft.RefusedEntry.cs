namespace RaftKv.Consensus;

// A leader has an entry that the builds of a majority cannot read, so it can never commit again. It also has the
// longest log, and would win the next election. So it steps down, and stands only after the others have had their turn.
public sealed partial class Raft
{
    private void OnEntryRefused(Term term)
    {
        if (Role != Role.Leader || term != Term)
            return;
        StepDown(NoticeKind.EntryRefused);
        _electionTimer.WaitForAllOthers(_now, DiskStretch);
    }
}
