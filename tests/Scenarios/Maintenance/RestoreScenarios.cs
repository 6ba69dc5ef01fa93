using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Sharding;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Stores that come back from a backup or from the nodes that have survived.</summary>
public sealed class RestoreScenarios
{
    private const long Bump = StoreBackup.UsualRevisionBump;
    private const int Shards = 4;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Revisions_and_fencing_tokens_do_not_go_back_and_an_open_watch_fails(bool recovers) => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.PutAll(nodes, "early");
        lab.Save(nodes);
        lab.Sleep(1_000);
        nodes[0].Stop();
        var lost = lab.PutAll(nodes, "lost");
        var token = Lock(lab, nodes);
        var watch = lab.Begin(nodes, async clerk =>
        {
            var refused = await Assert.ThrowsAsync<KvRejectedException>(async () =>
                await clerk.WatchAsync(new KvScan { Prefix = "key" }, lost + 1).FirstAsync());
            Assert.Equal(KvReason.Compacted, refused.Refusal?.Reason);
        });
        lab.Sleep(1_000);

        Stop(nodes);
        if (recovers)
            lab.Recover(nodes[0], Bump);
        else
            lab.Restore(nodes);
        lab.CheckAll(nodes, "early");
        Assert.True(Lock(lab, nodes) > token);
        lab.PutAll(nodes, "new");
        lab.PutAll(nodes, "new");
        watch();

        // The new revisions survive snapshots and restarts, and are the same on all nodes.
        Machine[] members = recovers ? [nodes[0]] : nodes;
        Serve(members);
        Assert.True(lab.PutAll(members, "last") > Bump);
        lab.Sleep(2_000);
        Assert.Single(members.Select(node => node.Server!.StateMachine.StateHash).Distinct());
        Assert.True(nodes[0].Server!.Replica.Raft.Configuration.IsRestored);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(Shards)]
    public void Fencing_tokens_grow_across_restores_of_one_file_and_a_recovery(int shards) => Run(lab =>
    {
        var nodes = lab.Found(3, shards);
        SetYear(nodes, 2027);
        lab.PutAll(nodes, "early");
        lab.Save(nodes);
        List<long> tokens = [Lock(lab, nodes)];

        for (var restores = 0; restores < 2; restores++)
        {
            Stop(nodes);
            lab.Restore(nodes);
            tokens.Add(Lock(lab, nodes));
            lab.CheckAll(nodes, "early");
        }

        lab.Sleep(1_000);
        Stop(nodes);
        lab.Recover(nodes[0], bump: null);
        tokens.Add(Lock(lab, nodes[..1]));

        Assert.Equal(tokens.Distinct().Order(), tokens);
    });

    [Fact]
    public void A_restore_with_a_bump_makes_a_state_for_the_last_release_again() => Run(lab =>
    {
        var nodes = lab.Found(1);
        foreach (var bump in (long?[])[null, 0])
        {
            lab.PutAll(nodes, "value");
            lab.Save(nodes);
            Stop(nodes);
            lab.Restore(nodes, bump);
            lab.CheckAll(nodes, "value");

            Assert.Equal(bump is null ? RevisionRaise.Done : default, nodes[0].Server!.StateMachine.State.Raise);
        }
    });

    [Fact]
    public void A_clock_that_is_far_ahead_leaves_revisions_that_a_double_holds() => Run(lab =>
    {
        var nodes = lab.Found(3);
        SetYear(nodes, 9000);
        lab.PutAll(nodes, "early");
        lab.Save(nodes);
        Stop(nodes);
        lab.Restore(nodes);
        var first = lab.PutAll(nodes, "ahead");
        lab.Save(nodes);
        Stop(nodes);
        SetYear(nodes, 2027);

        lab.Restore(nodes);

        Assert.InRange(lab.PutAll(nodes, "right"), first + Bump, 1L << 53);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_session_that_survives_does_not_get_the_ids_of_its_lost_leases_again(bool recovers) => Run(lab =>
    {
        var nodes = lab.Found(3);
        var ids = new List<long>();
        var wanted = 1;
        var finish = lab.Begin(nodes, async clerk =>
        {
            while (ids.Count < 40)
            {
                if (ids.Count < wanted)
                    ids.Add((await clerk.GrantLeaseAsync(TimeSpan.FromHours(1))).Id);
                await Task.Delay(TimeSpan.FromMilliseconds(10), clerk.Time);
            }
        });
        lab.Sleep(2_000);
        lab.Save(nodes);
        nodes[0].Stop();
        wanted = 20;
        lab.Sleep(3_000);
        Assert.Equal(wanted, ids.Count);

        Stop(nodes);
        if (recovers)
            lab.Recover(nodes[0], Bump);
        else
            lab.Restore(nodes);
        wanted = 40;
        finish();

        Assert.Distinct(ids);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_bump_of_0_keeps_the_revision_and_the_history(bool recovers) => Run(lab =>
    {
        var nodes = lab.Found(1);
        var first = lab.PutAll(nodes, "first");
        var last = lab.PutAll(nodes, "last");
        Assert.False(nodes[0].Server!.Replica.Raft.Configuration.IsRestored);
        lab.Save(nodes);
        if (recovers)
            lab.Recover(nodes[0], bump: 0);
        else
            lab.Restore(nodes, bump: 0);

        lab.Ask(nodes, async clerk =>
        {
            var past = await clerk.ScanAsync(KvScan.Of("key0") with { Revision = first });
            Assert.Equal("first"u8.ToArray(), Assert.Single(past.Items).Value.ToArray());
            Assert.Equal(last + 1, await clerk.PutAsync("next", ""));
        });
        Assert.True(nodes[0].Server!.Replica.Raft.Configuration.IsRestored);
    });

    [Fact]
    public void A_second_restore_with_a_larger_bump_is_another_cluster() => Run(lab =>
    {
        var nodes = lab.Found(1);
        lab.Save(nodes);
        lab.Restore(nodes);
        var (revision, founding) = (lab.PutAll(nodes, "first"), nodes[0].Server!.Node.Founding);
        lab.Restore(nodes, 2 * Bump);
        Assert.True(lab.PutAll(nodes, "second") > revision + Keys);
        Assert.NotEqual(founding, nodes[0].Server!.Node.Founding);
    });

    [Fact]
    public void One_backup_brings_back_all_shards_wherever_they_were() => Run(lab =>
    {
        var nodes = lab.Found(3, Shards);
        var joined = lab.Join(nodes, 4, Shards, 2, 3);
        lab.PutAll(nodes, "saved");
        var (written, isOver) = (0, false);
        var writer = lab.Begin(nodes, async clerk =>
        {
            while (!isOver)
            {
                await clerk.PutAsync($"later{written}", "");
                written++;
                await Task.Delay(TimeSpan.FromMilliseconds(50), clerk.Time);
            }
        });
        lab.Await("some writes", () => written > 10);
        var (before, version) = (written, joined.Shards!.Map!.Version);
        nodes[1].Stop();
        lab.Save(nodes);
        // The alert for missing backups reads this, although nobody has read the controller.
        Assert.NotEqual(0, joined.Server!.Node.LastBackupSeconds);
        isOver = true;
        writer();
        var lost = lab.PutAll(nodes, "lost");
        Stop([.. nodes, joined]);

        Machine[] restored = [lab.NewMachine(1), lab.NewMachine(2), lab.NewMachine(7)];
        lab.Restore(restored);
        lab.CheckAll(restored, "saved");
        lab.Ask(restored, async clerk =>
        {
            for (var key = 0; key < before; key++)
                Assert.Equal("", await clerk.GetStringAsync($"later{key}"));
            for (var key = 0; key < Keys; key++)
                Assert.True(await clerk.PutAsync($"key{key}", "new") > lost + written);
            Assert.True((await clerk.GetShardMapAsync())!.Version > version);
        });
        lab.Join(restored, 4, Shards, 1);
        restored[0].Stop();
        lab.CheckAll(restored, "new");
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_recovery_takes_the_newest_copy_of_each_shard(bool onJoinedNode) => Run(lab =>
    {
        var nodes = lab.Found(3, Shards);
        var joined = lab.Join(nodes, 4, Shards, 2, 3);
        lab.PutAll(nodes, "stale");
        nodes[0].Stop();
        var last = lab.PutAll(nodes, "newest");
        Stop([.. nodes, joined]);

        var (chosen, other) = onJoinedNode ? (joined, nodes[0]) : (nodes[0], joined);
        Assert.Empty(lab.Recover(chosen, Bump, other, nodes[1]));
        lab.CheckAll([chosen], "newest");
        Assert.True(lab.PutAll([chosen], "new") > last + Bump);

        // The store can grow again.
        Machine[] added = [lab.NewMachine(5), lab.NewMachine(6)];
        foreach (var machine in added)
            machine.Serve(Shards, joins: true, chosen);
        lab.Ask([chosen], async clerk =>
        {
            await using var administrator = new ShardAdministrator(clerk);
            await administrator.JoinAsync([.. added.Select(one => new ShardNode(one.Id, one.Address))]);
            for (var shard = 1; shard <= Shards; shard++)
                await administrator.MoveAsync(shard, [chosen.Id, 5, 6]);
        });
        chosen.Stop();
        lab.CheckAll(added, "new");
    });

    [Fact]
    public void A_recovery_names_the_shards_that_no_survivor_has() => Run(lab =>
    {
        var nodes = lab.Found(1, Shards);
        var joined = lab.Join(nodes, 2, Shards, 3);
        lab.PutAll(nodes, "old");
        joined.Stop();

        var stranger = lab.Found(1, Shards)[0];
        var refused = Assert.Throws<IOException>(() => lab.Recover(nodes[0], Bump, stranger));
        Assert.Contains("another cluster", refused.Message);

        Assert.Equal([3], lab.Recover(nodes[0], Bump));
        lab.CheckAll(nodes, "old", isLost: key => ShardMap.ShardOf(key, Shards) == 3);
    });

    [Fact]
    public void A_shard_or_a_map_that_a_recovery_loses_stays_ahead_of_an_earlier_restore() => Run(lab =>
    {
        var nodes = lab.Found(1, Shards);
        lab.Save(nodes);
        lab.Restore(nodes);
        var joined = lab.Join(nodes, 2, Shards, 3);
        var (last, version) = (lab.PutAll(nodes, "old"), joined.Shards!.Map!.Version);
        nodes[0].Stop();

        Assert.Equal([1, 2, 4], lab.Recover(joined, Bump));
        lab.Ask([joined], async clerk =>
        {
            for (var key = 0; key < Keys; key++)
                Assert.True(await clerk.PutAsync($"key{key}", "new") > last);
            Assert.True((await clerk.GetShardMapAsync())!.Version > version);
        });
    });

    [Fact]
    public void A_repair_after_a_recovery_takes_no_data_from_the_old_cluster() => Run(lab =>
    {
        var nodes = lab.Found(3);
        lab.Ask(nodes, async clerk => await clerk.PutAsync("key", "old"));
        lab.Sleep(1_000);
        lab.Recover(nodes[0], Bump);
        nodes[0].Stop();
        var snapshot = nodes[0].Files.Names.Single(name => name.StartsWith("snapshot-", StringComparison.Ordinal));
        nodes[0].Files.Write(snapshot, nodes[0].Files.Read(snapshot)[..10]);

        Assert.Contains("no other member is known", nodes[0].TryServe()?.Message);
    });

    private static void SetYear(Machine[] nodes, int year) =>
        Array.ForEach(nodes, node => node.Host.Time.Epoch = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero));

    private static long Lock(OperatorLab lab, Machine[] nodes)
    {
        long token = 0;
        lab.Ask(nodes, async clerk =>
        {
            await using var held = await clerk.LockAsync("lock");
            token = held.Token;
        });
        return token;
    }
}
