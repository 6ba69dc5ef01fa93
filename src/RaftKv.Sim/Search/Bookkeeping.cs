using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>
/// Checks what a core notes down in a step: its followers, and the snapshots that it sends or receives. A later
/// heartbeat or probe would correct a mistake in them.
/// </summary>
internal readonly struct Bookkeeping(Raft raft, in Input input, Effects effects)
{
    private readonly LogIndex _last = raft.LastIndex;
    private readonly Configuration _members = raft.Configuration;
    private readonly int _chunks = effects.SnapshotChunks.Count;

    private readonly bool _hasEndOfSnapshot = input.Kind == InputKind.SnapshotStored
        && raft.Log.Contains(input.Message.InstallSnapshot.Snapshot.Index, input.Message.InstallSnapshot.Snapshot.Term);

    /// <summary>Call this after the step before which this value was made.</summary>
    public void Check(in Input input, bool wasPaused)
    {
        if (_hasEndOfSnapshot)
            Require(raft.LastIndex == _last, "keep the entries after a snapshot that matches its log");
        if (effects.SnapshotChunks.Count > _chunks)
            Require(input.Message.InstallSnapshot.Snapshot.Index > raft.CommitIndex, "skip a snapshot that it has");
        if (input.Message is { Kind: MessageKind.SnapshotReply, SnapshotReply.Installed: true, Number: > 0 } reply)
            CheckInstalled(reply);
        if (!ReferenceEquals(raft.Configuration, _members))
            CheckFollowers();
        if (wasPaused)
            CheckSilence();
        var count = effects.Writes.Count + effects.Messages.Count + effects.Proposals.Count + effects.Reads.Count
            + effects.Transfers.Count + effects.SnapshotReads.Count + effects.SnapshotChunks.Count
            + effects.SpillReads.Count + effects.Notices.Count;
        Require(effects.IsEmpty == (count == 0 && effects.Restore is null), "say whether it has effects");
    }

    private void CheckInstalled(Message reply)
    {
        if (raft.Role != Role.Leader || reply.Term != raft.Term)
            return;
        var sender = raft.Followers.FirstOrDefault(follower => follower.Id == reply.From);
        if (sender is not null && !sender.IsOfLostLog(reply.Number))
            Require(sender.Match >= reply.SnapshotReply.Snapshot.Index, "count an installed snapshot");
    }

    /// <summary>Only a leader still talks to the members that it has removed.</summary>
    private void CheckFollowers()
    {
        var others = raft.Configuration.Members.Select(member => member.Id).Except([raft.Id]);
        var leads = raft.Role == Role.Leader;
        var known = raft.Followers.Where(follower => !(leads && follower.IsRemoved)).Select(follower => follower.Id);
        Require(known.SequenceEqual(others), "know the other members");
    }

    private void CheckSilence()
    {
        foreach (var follower in raft.Followers)
            Require(follower.AnsweredAt == raft.Now, "count the silence of its followers from the end of a pause");
    }

    private void Require(bool isDone, string duty)
    {
        if (!isDone)
            throw Duties.Neglected(raft, duty);
    }
}
