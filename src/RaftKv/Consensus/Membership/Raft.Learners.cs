namespace RaftKv.Consensus;

// A learner gets its vote only when it can work. Storing entries is not enough: while it restores a snapshot, its log
// fills, and then it stores no more. So the replies of a member that is behind say how much it has yet to apply.
public sealed partial class Raft
{
    private const int Kilobyte = 1000;

    private bool _blocksElection;

    /// <summary>
    /// The bytes of the snapshot, or else of the committed entries, that the state machine has yet to apply. The driver
    /// sets them before each batch. They are 0 for a server that is current, however busy it is, and for no other.
    /// </summary>
    internal long UnappliedBytes { get; set; }

    /// <summary>A number that changes while a learner advances; 0 if its promotion waits for something else.</summary>
    internal long CatchUpOf(NodeId id) =>
        Follower(id) is { } learner && ReasonToWait() is null
        && !learner.HasCaughtUp(_now, _options.ElectionTimeout.Ticks)
            ? DescribeCatchUp(learner).Figure
            : 0;

    /// <summary>
    /// Lets this learner stand, because its newer log blocks a candidate that has an uncommitted promotion of it. That
    /// candidate needs this vote, and the other voters may be behind it, so nobody else could win. As a leader, the
    /// learner replaces the promotion with its own entries, and hands over when they are committed.
    /// </summary>
    /// <remarks>
    /// It always asks for pre-votes. A learner is refilled after it has lost its disk, so it may have forgotten a term
    /// that it has led. One voter of that term's majority then tells it.
    /// </remarks>
    private void NoteBlockedCandidate(LogIndex lastIndex, Term lastTerm)
    {
        var isLearner = Configuration.Find(Id) is { Role: MemberRole.Learner };
        if (!isLearner || CanCampaign || IsUpToDate(lastIndex, lastTerm))
            return;
        // A candidate that ends before this configuration has only missed a demotion.
        var known = LogIndex.Max(ConfigurationIndex, Snapshot.Index);
        if (lastIndex <= known || lastTerm < Log.TermAt(known))
            return;
        _blocksElection = true;
        _electionTimer.WaitForRival(_now, DiskStretch);
    }

    private int UnappliedKilobytes()
    {
        // The driver has not seen a snapshot that this batch has installed.
        var bytes = _effects.Restore is null ? UnappliedBytes : Math.Max(1, UnappliedBytes);
        return (int)Math.Min(int.MaxValue, (bytes + Kilobyte - 1) / Kilobyte);
    }

    /// <summary>A round of the catch-up ends only while the follower is current.</summary>
    private void MeasureCatchUp(Progress follower, in AppendReply reply)
    {
        // A later acknowledgement has overtaken this one, or the leader has ignored it.
        if (reply.Index != follower.Match)
            return;
        follower.UnappliedKilobytes = reply.UnappliedKilobytes;
        if (reply.UnappliedKilobytes == 0)
            follower.MeasureCatchUp(Log.LastIndex, _now);
    }

    /// <summary>Says how far a learner is, as a text and as its figure.</summary>
    private (string Text, long Figure) DescribeCatchUp(Progress learner)
    {
        var behind = $"{learner.Id.Name} has not caught up with the log yet";
        // Such a learner advances for ever without arriving, so its client must give up.
        if (learner.Snapshots.AreTooMany)
            return ($"{behind}: it needs snapshot after snapshot", 0);
        if (learner is { State: ReplicationState.Snapshot, SnapshotProgress: { TotalBytes: > 0 } sent })
        {
            var received = sent.Offset / Kilobyte;
            return ($"{behind}: it has received {received} of {sent.TotalBytes / Kilobyte} kB", received);
        }

        // A learner that is behind reports 1 kB even if it has applied all its entries. That figure shows no advance.
        var lacksEntries = learner.Match > LogIndex.Zero && learner.Match < CommitIndex;
        if (learner.UnappliedKilobytes > (lacksEntries ? 1 : 0))
            return ($"{behind}: it has yet to load {learner.UnappliedKilobytes} kB", learner.UnappliedKilobytes);
        return lacksEntries
            ? ($"{behind}: it has the entries up to {learner.Match}", learner.Match.Value)
            : (behind, 0);
    }
}
