using RaftKv.Consensus;

namespace RaftKv.Rigs;

/// <summary>The messages of Raft that the recorded frames of each protocol version contain.</summary>
internal static class SampleMessages
{
    /// <summary>A message of each kind.</summary>
    public static IEnumerable<Message> All()
    {
        var (from, to, term) = (new NodeId(1), new NodeId(2), new Term(3));
        var entry = new LogEntry(new(6), term, EntryKind.Command, "data"u8.ToArray());
        var snapshot = new SnapshotId(new(5), new(2));
        yield return new(from, to, term, 4, new RequestVote(new(5), new(2), true));
        yield return new(from, to, term, 4, new VoteReply(true));
        yield return new(from, to, term, 4, new AppendEntries(new(5), new(2), new(5), new[] { entry }, 8));
        yield return new(from, to, term, 4, new AppendReply(false, new(5), new(2), 8, true)
        {
            Promise = new(9),
            UnappliedKilobytes = 10,
        });
        yield return new(from, to, term, 4, new InstallSnapshot(
            snapshot, 10, 20, "piece"u8.ToArray(), Configuration.Of(from)));
        yield return new(from, to, term, 4, new SnapshotReply(snapshot, 15, false));
        yield return new(from, to, term, 4, new PreVote(new(5), new(2)));
        yield return new(from, to, term, 4, new PreVoteReply(true));
        yield return new(from, to, term, 4, new ReadIndex(true));
        yield return new(from, to, term, 4, new ReadIndexReply(new(5)));
        yield return new(from, to, term, 4, default(TimeoutNow));
    }
}
