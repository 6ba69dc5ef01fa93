using RaftKv.CoreRigs;
using RaftKv.Diagnostics;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>Paper §7: installing snapshots, and logs that begin behind one.</summary>
public sealed class SnapshotInstallingScenarios
{
    [Fact]
    public void A_follower_confirms_at_once_a_snapshot_that_it_does_not_need()
    {
        var follower = Follower(Entries(1, 1, 1), commit: 3);

        follower.Receive(Install(snapshot: (2, 1)));

        Assert.True(Assert.Single(follower.Take()).SnapshotReply.Installed);
        Assert.Empty(follower.SnapshotChunks);
        Assert.Empty(follower.Restores);
    }

    [Fact]
    public void A_snapshot_that_contradicts_a_committed_entry_is_refused()
    {
        var follower = Follower(Entries(1, 1, 1), commit: 3);

        follower.Receive(Install(snapshot: (2, 2)));

        Assert.Contains(follower.Notices, notice => notice.Kind == NoticeKind.ContradictsCommitted);
        Assert.Empty(follower.Take());
    }

    [Theory]
    [InlineData("11122", 4, 2, "2", StorageWriteKind.Compact)]
    [InlineData("11111", 4, 2, "", StorageWriteKind.Reset)]
    [InlineData("111", 4, 2, "", StorageWriteKind.Reset)]
    [InlineData("1112", 4, 2, "", StorageWriteKind.Compact)]
    public void Installing_a_snapshot_keeps_later_entries_only_if_the_logs_match(
        string log, long index, long term, string kept, StorageWriteKind write)
    {
        var follower = Follower(Entries([.. log.Select(digit => (long)(digit - '0'))]), commit: 1);
        follower.AutoPersist = false;

        var install = Install((index, term));
        follower.Receive(install);
        Assert.Single(follower.SnapshotChunks);
        follower.Persist();
        follower.Step(Input.SnapshotStored(install, 10, complete: true));

        Assert.Equal(write, Assert.Single(follower.Disk.Queued).Kind);
        Assert.Equal(kept, string.Concat(follower.Terms()));
        Assert.Equal([new SnapshotId(new(index), new(term))], follower.Restores);
        Assert.Equal(new LogIndex(index), follower.Raft.CommitIndex);
        Assert.Equal(new LogIndex(index), follower.Raft.AppliedIndex);
        Assert.Empty(follower.Take());
        follower.Persist();
        var reply = Assert.Single(follower.Take()).SnapshotReply;
        Assert.Equal(new SnapshotReply(new(new(index), new(term)), 10, true), reply);
    }

    [Fact]
    public void A_snapshot_older_than_the_log_is_acknowledged_but_not_installed()
    {
        var follower = Follower(Entries(1, 1, 1), commit: 1);
        var install = Install(snapshot: (2, 1));
        follower.Receive(install);
        follower.Receive(Append(prev: (3, 1), commit: 3));
        follower.Take();

        follower.Step(Input.SnapshotStored(install, 10, complete: true));

        Assert.Empty(follower.Restores);
        Assert.True(Assert.Single(follower.Take()).SnapshotReply.Installed);
    }

    [Theory]
    [InlineData(0, 0, 3)]
    [InlineData(2, 1, 5)]
    [InlineData(4, 1, 7)]
    [InlineData(6, 1, 9)]
    public void A_follower_skips_the_part_of_an_append_that_its_snapshot_covers(
        long prevIndex, long prevTerm, int count)
    {
        var recovered = new RecoveredState(
            new HardState(new(3), default), new SnapshotId(new(5), new(1)), EntriesFrom(4, 1, 1, 1));
        var follower = new TestServer(1, 3, recovered);

        var entries = EntriesFrom(prevIndex + 1, [.. Enumerable.Repeat(1L, count)]);
        follower.Receive(Append((prevIndex, prevTerm), commit: 0, entries));

        var reply = Assert.Single(follower.Take()).AppendReply;
        Assert.Equal(new AppendReply(true, new(prevIndex + count), Term.Zero), reply);
        Assert.Equal(LogIndex.Max(new(6), new(prevIndex + count)), follower.Raft.LastIndex);
    }

    [Fact]
    public void A_server_refuses_a_snapshot_with_a_term_above_the_hard_state()
    {
        var recovered = new RecoveredState(new HardState(new(2), Id(1)), new SnapshotId(new(5), new(4)), []);

        Assert.Throws<InvariantViolationException>(() => new TestServer(1, 3, recovered));
    }

    [Fact]
    public void A_server_refuses_a_log_that_does_not_connect_to_the_snapshot()
    {
        var hardState = new HardState(new(4), default);
        var snapshot = new SnapshotId(new(5), new(2));
        LogEntry[][] logs = [Entries(1, 1), EntriesFrom(4, 1, 1), EntriesFrom(7, 2)];

        foreach (var log in logs)
            Assert.Throws<InvariantViolationException>(
                () => new TestServer(1, 3, new RecoveredState(hardState, snapshot, log)));
    }

    /// <summary>
    /// A snapshot contains the membership. This decides whether a server starts elections, and which
    /// servers it asks for votes.
    /// </summary>
    [Theory]
    [InlineData(MemberRole.Learner, MemberRole.Voter, true)]
    [InlineData(MemberRole.Voter, MemberRole.Learner, false)]
    public void A_server_adopts_its_role_from_a_snapshot(MemberRole before, MemberRole after, bool stands)
    {
        var follower = new TestServer(1, 0, Recovered(2, Entries(1)) with { Configuration = Members(before, 2, 3) });
        var install = Install(snapshot: (9, 2), Members(after, 3, 4, 5));
        follower.Receive(install);
        follower.Step(Input.SnapshotStored(install, 10, complete: true));
        follower.Take();

        Assert.Equal(stands, follower.Raft.NextDeadline < long.MaxValue && IsCandidateAfterATimeOut());
        Assert.Equal(stands ? [Id(3), Id(4), Id(5)] : [], follower.Take().Select(message => message.To));

        bool IsCandidateAfterATimeOut()
        {
            follower.Elapse();
            return follower.Raft.Role == Role.Candidate;
        }
    }

    /// <summary>Seed 10090720: the server stayed a candidate, and its timer was due for ever.</summary>
    [Theory]
    [InlineData(Role.PreCandidate)]
    [InlineData(Role.Candidate)]
    public void A_candidate_gives_up_when_a_snapshot_makes_it_a_non_voter(Role role)
    {
        var server = new TestServer(
            1, 3, Recovered(2, Entries(1)),
            configure: options => options with { PreVote = role == Role.PreCandidate });
        var install = Install(snapshot: (9, 2), Members(MemberRole.Learner, 2, 3));
        server.Receive(install);
        server.Elapse();
        Assert.Equal(role, server.Raft.Role);

        server.Step(Input.SnapshotStored(install, 10, complete: true));

        Assert.Equal((Role.Follower, long.MaxValue), (server.Raft.Role, server.Raft.NextDeadline));
    }

    [Fact]
    public void A_learner_waits_for_the_leader_after_a_snapshot_gives_it_a_vote()
    {
        var server = new TestServer(1, 3, Recovered(2, Entries(1)));
        var demotion = Install(snapshot: (9, 2), Members(MemberRole.Learner, 2, 3));
        server.Receive(demotion);
        server.Step(Input.SnapshotStored(demotion, 10, complete: true));
        var promotion = Install(snapshot: (19, 2), Members(MemberRole.Voter, 2, 3));
        server.Receive(promotion);
        var oldDeadline = server.Raft.NextDeadline;
        server.Elapse();

        server.Step(Input.SnapshotStored(promotion, 10, complete: true));

        Assert.InRange(server.Raft.NextDeadline, oldDeadline + 1, long.MaxValue - 1);
    }

    [Fact]
    public void A_follower_does_not_answer_a_snapshot_chunk_of_an_earlier_term()
    {
        var follower = Follower(Entries(1), commit: 1);
        var install = Install(snapshot: (9, 2));
        follower.Receive(install);
        follower.Receive(new Message(Id(3), Id(1), new(4), 1, new AppendEntries(new(1), new(1), new(1), default)));
        follower.Take();

        follower.Step(Input.SnapshotStored(install, 10, complete: true));

        Assert.Single(follower.Restores);
        Assert.Empty(follower.Take());
    }

    [Fact]
    public void A_snapshot_with_other_members_than_the_matching_log_is_refused()
    {
        var follower = Follower(Entries(1, 1, 1), commit: 1);

        follower.Receive(Install(snapshot: (2, 1), Voters(5)));

        Assert.Empty(follower.SnapshotChunks);
        Assert.Equal(new Notice(NoticeKind.ContradictsMembers, Id(2), 2), follower.Notices[^1]);
    }

    /// <summary>It is too late to refuse: the storage has the snapshot, and would use it for a later one.</summary>
    [Fact]
    public void A_stored_snapshot_with_other_members_than_the_matching_log_stops_the_server()
    {
        var follower = Follower(Entries(1), commit: 1);
        var install = Install(snapshot: (2, 1), Voters(5));
        follower.Receive(install);
        follower.Receive(Append(prev: (1, 1), commit: 1, Entries(1, 1)[1..]));

        var error = Assert.Throws<InvariantViolationException>(
            () => follower.Step(Input.SnapshotStored(install, 10, complete: true)));

        Assert.Equal("configuration is a function of snapshot and log", error.Invariant);
    }

    private static Configuration Members(MemberRole own, params int[] voters) => new(
        [new(Id(1), "", own), .. voters.Select(voter => new Member(Id(voter), "", MemberRole.Voter))]);

    private static TestServer Follower(LogEntry[] log, long commit)
    {
        var follower = new TestServer(1, 3, Recovered(2, log));
        follower.Receive(Append(prev: (1, 1), commit: 1));
        if (commit > 1)
            follower.Receive(Append((commit, log[commit - 1].Term.Value), commit));
        follower.Take();
        return follower;
    }

    private static Message Append((long Index, long Term) prev, long commit, LogEntry[]? entries = null) =>
        new(Id(2), Id(1), new(3), 1, new AppendEntries(new(prev.Index), new(prev.Term), new(commit), entries ?? []));

    private static Message Install((long Index, long Term) snapshot, Configuration? configuration = null) =>
        new(Id(2), Id(1), new(3), 2, new InstallSnapshot(
            new SnapshotId(new(snapshot.Index), new(snapshot.Term)), 0, 10, new byte[10], configuration ?? Voters(3)));
}
