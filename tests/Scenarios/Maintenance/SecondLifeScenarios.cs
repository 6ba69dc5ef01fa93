using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A cluster that begins twice from equal inputs, so that both lives have the same fingerprint.</summary>
public sealed class SecondLifeScenarios
{
    private const string OtherIncarnation = "another incarnation of this cluster";

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_member_that_missed_a_second_founding_follows_nobody(int shards) => Run(lab =>
    {
        var nodes = lab.Found(3, shards);
        lab.PutAll(nodes, "first");
        lab.Sleep(1_000);

        FoundAgain(lab, nodes, shards);

        StaysAlone(lab, nodes);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_member_that_missed_a_second_restore_of_the_same_file_follows_nobody(int shards) => Run(lab =>
    {
        var nodes = lab.Found(3, shards);
        lab.PutAll(nodes, "saved");
        lab.Save(nodes);
        lab.Restore(nodes);
        lab.PutAll(nodes, "first");
        lab.Sleep(1_000);
        Stop(nodes);

        RestoreAgain(lab, nodes);

        StaysAlone(lab, nodes);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_second_restore_is_refused_until_the_members_of_the_first_have_stopped(int shards) => Run(lab =>
    {
        var nodes = lab.Found(3, shards);
        lab.PutAll(nodes, "saved");
        lab.Save(nodes);
        lab.Restore(nodes);
        lab.PutAll(nodes, "first");
        lab.Sleep(1_000);
        Stop(nodes[..2]);
        lab.Sleep(3_000);

        IOException? refusal = null;
        RestoreInto("refused", lab, nodes[0], nodes);
        nodes[0].Start(shards: 0, joins: false, [], reason => refusal = reason);
        lab.Await("the refusal", () => refusal is not null);
        Stop(nodes);
        RestoreAgain(lab, nodes);

        Assert.Contains("first stop the old ones", refusal!.Message, StringComparison.Ordinal);
        StaysAlone(lab, nodes);
        Assert.NotEqual(nodes[2].Server!.Node.Incarnation, nodes[0].Server!.Node.Incarnation);
    });

    [Fact]
    public void A_client_stays_in_the_life_of_its_endpoints() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "first");
        FoundAgain(lab, nodes);
        nodes[2].Serve();

        Assert.ThrowsAny<ClerkException>(() => lab.Ask(nodes[2..], async clerk => await clerk.PutAsync("key", "x")));
        Assert.ThrowsAny<ClerkException>(() => lab.Save(nodes[2..]));
        Assert.Null(nodes[0].Server!.StateMachine.Read("key"));
    });

    [Fact]
    public void A_member_that_crashed_before_it_knew_the_life_may_join_another_without_its_entries() => Run(lab =>
    {
        var nodes = lab.Found(3);
        var term = CrashWithProposal(lab, nodes[2]);
        Stop(nodes);
        foreach (var node in nodes[..2])
        {
            node.Directory = "again";
            Init(node, MembersOf(nodes));
            SetTerm(node, term.Value);
        }

        Serve(nodes[..2]);
        lab.Ask(nodes[..2], async clerk => await clerk.PutAsync("key", "second"));
        nodes[2].Serve();
        lab.Sleep(5_000);

        var (late, other) = (nodes[2].Server!, nodes[0].Server!);
        RequireOneLife(nodes);
        Assert.NotEqual(term, late.Replica.Raft.Log.TermAt(new LogIndex(2)));
        Assert.Equal(other.StateMachine.StateHash, late.StateMachine.StateHash);
    });

    [Fact]
    public void Two_proposals_at_one_index_and_term_prove_two_lives() => Run(lab =>
    {
        var nodes = lab.Found(3);
        var term = CrashWithProposal(lab, nodes[2]);
        for (var attempt = 0; attempt == 0 || nodes[0].Server!.Replica.Raft.Term != term; attempt++)
        {
            Assert.True(attempt < 20, $"no founding has a leader in term {term}");
            foreach (var node in nodes[..2])
            {
                node.Directory = $"again{attempt}";
                Init(node, MembersOf(nodes));
                SetTerm(node, term.Value - 1);
            }

            Serve(nodes[..2]);
            lab.Ask(nodes[..2], async clerk => await clerk.PutAsync("key", "second"));
        }

        nodes[2].Serve();
        lab.Sleep(5_000);

        Assert.Equal(
            (0UL, new LogIndex(2)), (nodes[2].Server!.Node.Incarnation, nodes[2].Server!.Replica.Raft.LastIndex));
    });

    [Fact]
    public void A_proposal_that_was_never_committed_binds_nobody() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.Await("a leader", () => nodes.Any(node => node.Server!.Replica.Raft.Role == Role.Leader));
        var first = nodes.Single(node => node.Server!.Replica.Raft.Role == Role.Leader);
        Machine[] others = [.. nodes.Where(node => node != first)];
        Stop(others);
        lab.Sleep(1_000);
        Assert.NotEqual(0UL, new IncarnationProposals(first.Server!.Replica.Raft).Find().Incarnation);
        first.Stop();
        Serve(others);
        lab.Ask(others, async clerk => await clerk.PutAsync("key", "kept"));

        first.Serve();

        lab.Await("the write", () => first.Server!.StateMachine.KeyCount == 1);
        RequireOneLife(nodes);
    });

    [Fact]
    public void No_entry_is_applied_before_the_life_is_durable() => Run(lab =>
    {
        var node = lab.Found(3)[2];

        lab.Await("the first leader's entry", () => node.Server!.Replica.Applied >= new LogIndex(2));

        var life = node.Server!.Node.Incarnation;
        node.Serve();
        Assert.NotEqual(0UL, life);
        Assert.Equal(life, node.Server.Node.Incarnation);
    });

    [Fact]
    public void A_first_leader_whose_disk_hangs_before_the_life_is_durable_hands_over() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.Await("a leader", () => nodes.Any(node => node.Server!.Replica.Raft.Role == Role.Leader));
        var first = nodes.Single(node => node.Server!.Replica.Raft.Role == Role.Leader);
        var raft = first.Server!.Replica.Raft;
        // Until the followers have flushed, nothing is committed, and the leader writes all that it wants to write.
        var until = (lab.World.Now + (raft.Options.ElectionTimeout * 2)).Ticks;
        foreach (var follower in nodes.Where(node => node != first))
            follower.Host.DiskFaults.HangsUntilTicks = until;
        lab.World.Sleep(raft.Options.ElectionTimeout * 3 / 2);
        Assert.Equal(raft.LastIndex, raft.DurableIndex);
        first.Host.DiskFaults.HangsUntilTicks = long.MaxValue / 2;
        Assert.DoesNotContain(IncarnationFile.Name, first.Files.Names);

        lab.Sleep(10_000);

        Assert.NotEqual(Role.Leader, raft.Role);
    });

    [Fact]
    public void A_node_without_data_answers_no_stale_read() => Run(lab =>
    {
        var node = lab.NewMachine(1);
        node.Serve(joins: true);
        var stale = new ReadOptions { Consistency = ReadConsistency.Stale };

        Assert.ThrowsAny<ClerkException>(() =>
            lab.Ask([node], async clerk => await clerk.ReadAsync(KvRequest.Get("key"), stale)));
    });

    [Fact]
    public void A_member_that_gets_a_snapshot_takes_the_life_from_its_leader() => Run(lab =>
    {
        var nodes = lab.Found(3);
        nodes[2].Stop();
        lab.PutAll(nodes, "first");
        nodes[2].Serve();
        lab.Await("the snapshot", () => nodes[2].Server!.StateMachine.KeyCount == Keys);

        FoundAgain(lab, nodes);

        StaysAlone(lab, nodes);
    });

    [Fact]
    public void A_recovery_begins_another_life_and_takes_no_survivor_of_another() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "first");
        FoundAgain(lab, nodes);
        Stop(nodes);

        var refusal = Assert.Throws<IOException>(() => lab.Recover(nodes[0], 0, nodes[2]));
        Assert.Contains("another incarnation", refusal.Message);
        lab.Recover(nodes[0], 0);
        Assert.Equal(0UL, nodes[0].Server!.Node.Incarnation);
    });

    [Fact]
    public void Neither_a_repair_nor_a_backup_crosses_to_another_life() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "first");
        FoundAgain(lab, nodes);
        nodes[2].Serve();

        var doubt = Assert.Throws<ClerkRefusedException>(() => lab.Save(nodes));
        Assert.Contains("different clusters of the same name: [m1, m2] and [m3]", doubt.Message);
        nodes[2].Stop();
        var segment = nodes[2].Files.Names.Last(name => name.StartsWith("wal-", StringComparison.Ordinal));
        nodes[2].Files.Write(segment, nodes[2].Files.Read(segment)[..10]);
        Assert.Contains(OtherIncarnation, nodes[2].TryServe()?.Message);
    });

    /// <summary>Founds the cluster again on the first two nodes. The third one stays down.</summary>
    private static void FoundAgain(OperatorLab lab, Machine[] nodes, int shards = 0)
    {
        Stop(nodes);
        foreach (var node in nodes[..2])
        {
            node.Directory = "again";
            Init(node, MembersOf(nodes), shards);
            node.Serve();
        }

        lab.PutAll(nodes[..2], "second");
    }

    /// <summary>Restores the backup again on the first two nodes.</summary>
    private static void RestoreAgain(OperatorLab lab, Machine[] nodes)
    {
        foreach (var node in nodes[..2])
        {
            RestoreInto("again", lab, node, nodes);
            node.Serve();
        }

        lab.PutAll(nodes[..2], "second");
    }

    private static void RestoreInto(string directory, OperatorLab lab, Machine node, Machine[] all)
    {
        node.Directory = directory;
        node.Run(platform =>
            StoreBackup.RestoreAsync(lab.Backups, "backup", node.Options, MembersOf(all), platform.Disk));
    }

    private static void StaysAlone(OperatorLab lab, Machine[] nodes)
    {
        nodes[2].Serve();
        Raft[] rafts = [.. KnownCluster.ServersOf(nodes[2]).Select(server => server.Replica.Raft)];
        var before = rafts.Select(raft => (NodeId.None, raft.Term, raft.LastIndex)).ToArray();
        lab.Sleep(5_000);

        Assert.Equal(before, rafts.Select(raft => (raft.Leader, raft.Term, raft.LastIndex)));
        Assert.Equal(nodes[0].Server!.Node.Founding, nodes[2].Server!.Node.Founding);
        Assert.Contains(
            nodes[2].Server!.Node.RefusedServers.Latest, refused => refused.Reason.Contains(OtherIncarnation));
        lab.CheckAll(nodes[..2], "second");
    }

    private static void RequireOneLife(Machine[] nodes) =>
        Assert.NotEqual(0UL, Assert.Single(nodes.Select(node => node.Server!.Node.Incarnation).Distinct()));

    /// <returns>The term of the proposal.</returns>
    private static Term CrashWithProposal(OperatorLab lab, Machine node)
    {
        var raft = node.Server!.Replica.Raft;
        lab.Await("the proposal", () => raft.DurableIndex == new LogIndex(2));
        node.Stop();
        Assert.DoesNotContain(IncarnationFile.Name, node.Files.Names);
        return raft.Log.LastTerm;
    }

    private static void SetTerm(Machine node, long term) => node.Run(async platform =>
    {
        var (persister, _) = await Persister.OpenAsync(
            platform.Disk, node.Options.Storage, new(OperatorLab.Cluster, node.Member.Id), FirstStart.Refused);
        using (persister)
        {
            persister.Append(new(1, StorageWriteKind.HardState) { HardState = new(new Term(term), NodeId.None) });
            await persister.FlushAsync();
        }
    });
}
