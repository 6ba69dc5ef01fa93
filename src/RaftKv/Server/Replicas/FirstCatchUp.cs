using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Knows whether a replica still works through the entries that it has missed before its start.</summary>
internal sealed class FirstCatchUp(IReplicaLoop replica, Raft raft)
{
    private LogIndex? _leadersCommit;
    private bool _hasEnded;

    /// <summary>Whether the replica follows, and has never had all that its leader had committed.</summary>
    public bool IsRunning => !_hasEnded && raft.Role != Role.Leader;

    /// <summary>Notes a message from a peer.</summary>
    public void Note(in Message message)
    {
        if (_hasEnded || message.Kind != MessageKind.AppendEntries)
            return;
        // While clients write, no follower has applied what the newest message announces.
        _hasEnded = replica.Applied >= _leadersCommit;
        _leadersCommit = message.AppendEntries.Commit;
    }
}
