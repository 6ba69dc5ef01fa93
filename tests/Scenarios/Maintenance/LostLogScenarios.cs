using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Members lose their log, or a part of it, while they run or are stopped.</summary>
public sealed class LostLogScenarios
{
    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(3, 2)]
    public void Members_that_all_lose_their_files_give_a_backup_from_memory(int members, int shards) => Run(lab =>
    {
        var nodes = lab.Found(members, shards);
        lab.PutAll(nodes, "before");
        lab.Sleep(1_000);
        Array.ForEach(nodes, DeleteAll);
        lab.Sleep(3_000);

        Assert.Throws<ClerkUnavailableException>(() => lab.PutAll(nodes, "after"));
        lab.Save(nodes[..1]);

        Assert.All(nodes, node => Assert.Empty(node.Files.Names));
        Assert.Equal(members, lab.Warnings.Count(line => line.Contains("lost its files", StringComparison.Ordinal)));
        Assert.DoesNotContain(lab.Warnings, line => line.Contains("was not running", StringComparison.Ordinal));
        Stop(nodes);
        lab.Restore(nodes);
        lab.CheckAll(nodes, "before");
    });

    [Fact]
    public void The_last_copy_of_restarted_members_has_the_newest_log() => Run(lab =>
    {
        var nodes = lab.Found(5);
        lab.PutAll(nodes, "before");
        lab.Sleep(1_000);
        nodes[0].StopInOrder();
        lab.PutAll(nodes[1..], "after");
        lab.Sleep(1_000);
        Array.ForEach(nodes[1..], node => node.StopInOrder());
        Array.ForEach(nodes[..2], node => node.Serve());
        Array.ForEach(nodes[..2], DeleteAll);
        lab.Sleep(3_000);

        lab.Save(nodes[..1]);

        Stop(nodes[..2]);
        lab.Restore(nodes);
        lab.CheckAll(nodes, "after");
    });

    /// <summary>Its own state may still have a user who was deleted.</summary>
    [Fact]
    public void A_member_that_has_had_no_leader_since_its_start_asks_for_the_certificate_of_a_node() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "before");
        lab.Sleep(1_000);
        // Without a leader, a restarted member has applied only its last snapshot.
        nodes[0].Post(server => server.Replica.Snapshots.TakeOptionalAsync());
        Array.ForEach(nodes, node => node.StopInOrder());
        var hasCertificateOfNode = false;
        nodes[0].Network = (network, _) => new NamedPeers(network, _ => hasCertificateOfNode, _ => "root");
        nodes[0].Serve();
        DeleteAll(nodes[0]);
        lab.Sleep(3_000);

        var refusal = Assert.Throws<ClerkUnavailableException>(() => lab.Save(nodes));
        hasCertificateOfNode = true;
        lab.Save(nodes);

        Assert.Contains("accepts only the certificate of a node", refusal.Message);
        Stop(nodes);
        lab.Restore(nodes);
        lab.CheckAll(nodes, "before");
    });

    [Fact]
    public void The_backup_comes_from_the_member_that_has_lost_its_files_last() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "before");
        var first = nodes.Single(Leads);
        DeleteAll(first);
        lab.Sleep(3_000);
        Assert.False(Leads(first));
        lab.PutAll(nodes, "after");
        lab.Ask([first], async clerk =>
            Assert.False((await StoreBackup.SaveAsync(clerk, lab.Backups, "usual"))[0].IsLastCopy));

        // The third member would win an election if one of the others voted.
        DeleteAll(nodes.Single(Leads));
        lab.Sleep(6_000);
        Assert.DoesNotContain(nodes, Leads);
        lab.Save([first]);

        Stop(nodes);
        lab.Restore(nodes);
        lab.CheckAll(nodes, "after");
    });

    [Fact]
    public void A_member_that_misses_the_first_question_still_gives_its_last_copy() => Run(seeds: 1, scenario: lab =>
    {
        var nodes = lab.Found(1);
        lab.PutAll(nodes, "before");
        lab.Sleep(1_000);
        DeleteAll(nodes[0]);
        lab.Sleep(3_000);
        nodes[0].Host.Pause();
        lab.World.After(TimeSpan.FromSeconds(2), nodes[0].Host.Resume);

        lab.Save(nodes);

        Stop(nodes);
        lab.Restore(nodes);
        lab.CheckAll(nodes, "before");
    });

    [Fact]
    public void A_large_backup_from_memory_can_be_repeated() => Run(seeds: 1, scenario: lab =>
    {
        var value = new string('x', 60_000);
        var nodes = lab.Found(1);
        lab.PutAll(nodes, value);
        lab.Sleep(1_000);
        DeleteAll(nodes[0]);
        lab.Sleep(3_000);

        lab.Save(nodes);
        lab.Save(nodes);

        lab.Restore(nodes);
        lab.CheckAll(nodes, value);
    });

    [Fact]
    public void A_write_that_meets_the_deleted_directory_does_not_end_the_process() => Run(lab =>
    {
        var nodes = lab.Found(1);
        var node = nodes[0];
        lab.PutAll(nodes, "before");
        var writes = lab.Begin(nodes, async clerk =>
        {
            for (var count = 0; count < 1000; count++)
                await clerk.PutAsync("other", "");
        });
        lab.Await("a snapshot", () => node.Files.Names.Except(node.Files.DataNames).Any(
            name => name.StartsWith(SnapshotHeader.Prefix, StringComparison.Ordinal)));

        DeleteAll(node);

        Assert.ThrowsAny<ClerkException>(writes);
        lab.Save(nodes);
        lab.Restore(nodes);
        lab.CheckAll(nodes, "before");
    });

    [Fact]
    public void A_young_cluster_without_its_logs_starts_only_in_emptied_directories() => Run(lab =>
    {
        var nodes = lab.FoundWithFlags(3);
        Stop(nodes);
        foreach (var node in nodes)
        {
            node.Files.Delete(node.Files.LogNames.Single());
            Assert.Contains("*.log", Assert.IsType<MissingStorageException>(node.TryServe()).Message);
            Assert.Throws<MissingStorageException>(() => Init(node, MembersOf(nodes)));
        }

        Array.ForEach(nodes, DeleteAll);
        Array.ForEach(nodes, node => node.Start(0, joins: false, []));
        lab.PutAll(nodes, "new");
    });

    [Fact]
    public void The_record_of_an_orderly_stop_fits_a_later_crash_and_a_recovery() => Run(lab =>
    {
        var nodes = lab.Found(1);
        lab.PutAll(nodes, "first");
        nodes[0].StopInOrder();
        nodes[0].Serve();
        lab.PutAll(nodes, "second");

        nodes[0].Serve();
        lab.Recover(nodes[0], StoreBackup.UsualRevisionBump);

        Assert.Contains(StopFile.Name, nodes[0].Files.Names);
        lab.CheckAll(nodes, "second");
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_incomplete_last_write_is_logged_after_a_crash_and_refused_otherwise(bool crashes) => Run(lab =>
    {
        var node = lab.FoundWithFlags(1)[0];
        lab.Ask([node], async clerk => await clerk.PutAsync("key", "value"));
        if (!crashes)
            node.StopInOrder();
        Zero(node, log => log.AsSpan().LastIndexOfAnyExcept((byte)0)..);
        List<string> lines = [];
        node.Run(async platform => lines = await StorageInspection.DescribeAsync(platform.Disk).ToListAsync());

        var refusal = node.TryServe();

        Assert.Contains(crashes ? "a start drops it" : "when the node was stopped", lines[^1]);
        if (crashes)
            Assert.Matches(@"cut off: \d+ bytes of batch \d+, at offset \d+ of wal-", Assert.Single(lab.Warnings));
        else
            Assert.Contains("raftkv recover", refusal?.Message);
    });

    [Fact]
    public void The_first_member_of_a_grown_cluster_finds_the_others_behind_the_damage() => Run(lab =>
    {
        var nodes = Grow(lab);
        Zero(nodes[0], _ => 2048..2560);

        nodes[0].Serve();

        nodes[1].Stop();
        lab.CheckAll(nodes, "before");
    });

    [Theory]
    [InlineData(0)]
    [InlineData(2048)]
    public void A_member_that_has_forgotten_its_healthy_peers_is_not_told_to_recover(int from) => Run(lab =>
    {
        var nodes = Grow(lab);
        Zero(nodes[0], _ => from..);

        var advice = nodes[0].TryServe()?.Message;

        Assert.Contains("etcdctl member remove", advice);
        Assert.DoesNotContain("recover", advice);
    });

    [Fact]
    public void A_member_without_its_first_sector_takes_its_id_from_the_cluster() => Run(lab =>
    {
        var nodes = Grow(lab);
        GiveFlags(nodes[2], nodes);
        Serve([nodes[0], nodes[2]]);
        lab.Sleep(5_000);
        Zero(nodes[2], _ => ..512);

        nodes[2].Serve();

        Assert.Equal(new NodeId(8), nodes[2].Server!.Replica.Raft.Id);
        nodes[1].Stop();
        lab.CheckAll(nodes, "before");
    });

    private static bool Leads(Machine node) => node.Server!.Replica.Raft.Role == Role.Leader;

    private static void DeleteAll(Machine node)
    {
        foreach (var name in node.Files.Names)
            node.Files.Delete(name);
    }

    private static void Zero(Machine node, Func<byte[], Range> where)
    {
        node.Stop();
        var name = node.Files.LogNames.Single();
        var log = node.Files.Read(name);
        log.AsSpan(where(log)).Clear();
        node.Files.Write(name, log);
    }

    /// <summary>The first member has no snapshot, is stopped, and has flags that name no other.</summary>
    private static Machine[] Grow(OperatorLab lab)
    {
        lab.SnapshotEveryEntries = 1000;
        var first = lab.FoundWithFlags(1);
        lab.PutAll(first, "before");
        Machine[] added = [lab.NewMachine(7), lab.NewMachine(8)];
        Array.ForEach(added, machine => lab.Add(first, machine, machine.Id));
        first[0].StopInOrder();
        return [.. first, .. added];
    }
}
