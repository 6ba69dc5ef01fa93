using RaftKv.Consensus;

namespace RaftKv.Sim.Search;

/// <summary>
/// Checks what a core notes down in a step: its followers, and the snapshots that it sends or receives. A later
/// heartbeat or probe would correct a mistake in them.
/// </summary>
internal readonly struct Bookkeeping(Raft raft, in Input input, Effects effects, long lateness)
{
    private readonly LogIndex _last = raft.LastIndex;
    private readonly Configuration _members = raft.Configuration;
    private readonly int _chunks = effects.SnapshotChunks.Count;
    private readonly bool _wasLeader = raft.Role == Role.Leader;
    private readonly Dictionary<NodeId, long>? _silenceBeforePause = lateness > 0 ? SilenceAtPause(raft) : null;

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
        if (wasPaused && _silenceBeforePause is not null)
            CheckSilence(_silenceBeforePause, input);
        var count = effects.Writes.Count + effects.Messages.Count + effects.Proposals.Count + effects.Reads.Count
            + effects.Transfers.Count + effects.SnapshotReads.Count + effects.SnapshotChunks.Count
            + effects.SpillReads.Count + effects.Notices.Count;
        Require(effects.IsEmpty == (count == 0 && effects.Restore is null), "say whether it has effects");
    }

    /// <summary>A pause begins at the deadline that the core has missed, but not before its last step.</summary>
    private static Dictionary<NodeId, long> SilenceAtPause(Raft raft)
    {
        var begin = Math.Max(raft.NextDeadline, raft.Now);
        return raft.Followers.ToDictionary(follower => follower.Id, follower => begin - follower.AnsweredAt);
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

    private void CheckSilence(Dictionary<NodeId, long> beforePause, in Input input)
    {
        foreach (var follower in raft.Followers)
        {
            var before = Math.Max(0, beforePause.GetValueOrDefault(follower.Id));
            var silence = raft.Now - follower.AnsweredAt;
            Require(silence <= before, "leave a pause out of the silence of its followers");
            if (_wasLeader && input.Kind == InputKind.TimePassed)
                Require(silence == before, "remember after a pause which followers were silent");
        }
    }

    private void Require(bool isDone, string duty)
    {
        if (!isDone)
            throw Duties.Neglected(raft, duty);
    }
}
