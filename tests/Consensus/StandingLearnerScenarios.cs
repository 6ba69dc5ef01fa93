using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.TestServer;

namespace RaftKv.Consensus.Tests;

/// <summary>The learner n4 has a newer log than n2, which needs its vote because of an uncommitted promotion.</summary>
public sealed class StandingLearnerScenarios
{
    private static readonly TimeSpan _timeout = new RaftOptions { Id = Id(1) }.ElectionTimeout;

    [Theory]
    [InlineData(1, 3)]
    [InlineData(3, 1)]
    public void It_hands_over_to_a_voter_that_answers(int dead, int other)
    {
        var cluster = Blocked(dead, other, options => options with { PreVote = true, CheckQuorum = true });
        cluster.Lose = m => Touches(m, dead) || m.Kind == MessageKind.TimeoutNow;
        AwaitLeader(cluster, 4);

        Assert.Contains(cluster[4].Raft.Successor, new[] { Id(2), Id(other) });
    }

    [Fact]
    public void A_bare_majority_elects_a_voter_without_pre_votes()
    {
        var cluster = Blocked(1, 3, options => options with { PreVote = false, CheckQuorum = true });

        cluster.Pass(20 * _timeout);

        Assert.InRange(cluster[4].Raft.Leader.Value, 2, 3);
    }

    [Fact]
    public void It_does_not_depose_a_healthy_leader_when_it_returns()
    {
        var cluster = Blocked(1, 3, options => options with { PreVote = options.Id != Id(4), CheckQuorum = true });
        cluster.Lose = m => Touches(m, 1) || m.From == Id(4);
        cluster.Pass(4 * _timeout);
        cluster.Isolate(4);
        cluster.Pass(20 * _timeout);
        var (leader, term) = (cluster[2].Raft.Leader, cluster[2].Raft.Term);
        Assert.NotEqual(NodeId.None, leader);

        cluster.Heal();
        cluster.Pass(10 * _timeout);

        Assert.Equal((leader, term), (cluster[4].Raft.Leader, cluster[4].Raft.Term));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void It_leads_no_term_twice_after_the_loss_of_its_disk(bool usesPreVotes)
    {
        var cluster = Blocked(1, 3, Configure);
        var first = ElectLearner();

        Refill(cluster, Configure, random: null);

        Assert.NotEqual(first, ElectLearner());

        RaftOptions Configure(RaftOptions options) =>
            options with { PreVote = options.Id != Id(4) || usesPreVotes, CheckQuorum = options.Id == Id(2) };

        Term ElectLearner()
        {
            cluster.Lose = m => Touches(m, 1) || (m.From == Id(4) && m.Kind == MessageKind.AppendEntries);
            AwaitLeader(cluster, 4);
            return cluster[4].Raft.Term;
        }
    }

    [Fact]
    public void It_counts_no_vote_that_was_given_to_its_former_log()
    {
        var cluster = Blocked(1, 3, Configure);
        var late = HoldRequestsForVotes();
        Refill(cluster, Configure, random: _ => 1);
        Assert.Equal(late[0].Term, HoldRequestsForVotes()[0].Term);

        foreach (var request in late)
            cluster[4].Receive(new Message(request.To, Id(4), request.Term, request.Number, new VoteReply(true)));

        Assert.Equal(Role.Candidate, cluster[4].Raft.Role);

        static RaftOptions Configure(RaftOptions options) => options with { PreVote = true, CheckQuorum = true };

        List<Message> HoldRequestsForVotes()
        {
            var held = new List<Message>();
            cluster.Lose = m =>
            {
                if (m.From == Id(4) && m.Kind == MessageKind.RequestVote)
                    held.Add(m);
                return Touches(m, 1) || m.Kind == MessageKind.RequestVote;
            };
            for (var step = 0; step < 200 && held.Count == 0; step++)
                cluster.Pass(_timeout / 10);
            return held;
        }
    }

    [Fact]
    public void It_is_elected_with_a_low_priority_although_a_voter_without_pre_votes_raises_the_term()
    {
        var cluster = Blocked(1, 3, options => options with
        {
            PreVote = options.Id != Id(3),
            CheckQuorum = true,
            ElectionPriority = options.Id == Id(4) ? 0 : RaftOptions.HighestPriority,
        });

        cluster.Pass(50 * _timeout);

        Assert.InRange(cluster[4].Raft.Leader.Value, 2, 3);
    }

    /// <summary>n4 loses its disk, and gets the log again with a late message of n1, which has led last.</summary>
    private static void Refill(TestCluster cluster, Func<RaftOptions, RaftOptions> configure, RandomBelow? random)
    {
        var log = cluster[1].Raft.Log;
        LogEntry[] entries = [.. Enumerable.Range(1, (int)log.LastIndex.Value).Select(index => log[new(index)])];
        cluster.Replace(4, new TestServer(4, 0, null, random, configure, cluster[4].Now));
        var append = new AppendEntries(LogIndex.Zero, Term.Zero, LogIndex.Zero, entries);
        cluster[4].Receive(new Message(Id(1), Id(4), log.LastTerm, 1, append));
        Assert.False(cluster[4].Raft.IsBlank);
    }

    private static bool Touches(in Message message, int id) => message.From == Id(id) || message.To == Id(id);

    private static void AwaitLeader(TestCluster cluster, int id)
    {
        for (var step = 0; step < 200 && cluster[id].Raft.Role != Role.Leader; step++)
            cluster.Pass(_timeout / 10);
        Assert.Equal(Role.Leader, cluster[id].Raft.Role);
    }

    /// <summary>n2 alone has the promotion of n4. The next leader reaches only n4, and dies.</summary>
    private static TestCluster Blocked(int dead, int other, Func<RaftOptions, RaftOptions> configure)
    {
        var members = new Configuration([.. Voters(3).Members, new Member(Id(4), "n4", MemberRole.Learner)]);
        var founding = new LogEntry(new(1), Term.Zero, EntryKind.Configuration, ConfigurationCodec.Encode(members));
        var cluster = new TestCluster([.. Enumerable.Range(1, 4).Select(id => new TestServer(
            id, 0, RecoveredState.Fresh with { Entries = [founding] },
            _ => (id == 2 ? 1 : id == dead ? 2 : id == other ? 3 : 4) << 13,
            configure))]);
        cluster.Pass(4 * _timeout);
        Assert.Equal(Role.Leader, cluster[2].Raft.Role);
        cluster.Isolate(2);
        Assert.Null(cluster.Change(2, (MemberChangeKind.Promote, 4)));
        cluster.Lose = m => Touches(m, 2) || (m.Kind == MessageKind.AppendEntries && m.To == Id(other));
        AwaitLeader(cluster, dead);
        Assert.Equal(cluster[dead].Raft.Term, cluster[4].Raft.Log.LastTerm);
        cluster.Isolate(dead);
        return cluster;
    }
}
