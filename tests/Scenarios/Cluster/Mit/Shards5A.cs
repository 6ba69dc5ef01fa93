using Xunit;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>Lab 5A: moving shards.</summary>
[Trait("Length", "long")]
public sealed class Shards5A
{
    private static readonly TimeSpan _promptly = TimeSpan.FromSeconds(2);

    [Fact]
    public void TestInitQuery5A() => ShardLab.Run(1, lab =>
    {
        Assert.Equal(1, lab.Map.Version);
        Assert.Equal(ShardLab.Shards, lab.Map.Shards.Count);
        Assert.All(lab.Map.Shards, nodes => Assert.Equal([1, 2, 3], nodes));
    });

    [Fact]
    public void TestStaticOneShardGroup5A() => ShardLab.Run(1, lab =>
    {
        lab.PutAll();
        lab.CheckAll();
        lab.Crash(lab.Random(3));
        lab.CheckAll();
    });

    /// <summary>The founders stop afterwards. Then only the shards answer that mostly moved away from them.</summary>
    [Fact]
    public void TestJoinBasic5A() => ShardLab.Run(2, lab =>
    {
        lab.PutAll();
        lab.Join(1);
        Assert.Equal(2, lab.Map.Version);
        lab.CheckAll();
        lab.Shutdown(0);
        CheckLiveShards(lab, [4, 5, 6]);
        lab.Start(0);
        lab.CheckAll();
    });

    [Fact]
    public void TestDeleteBasic5A() => ShardLab.Run(2, lab =>
    {
        // Each shard takes a snapshot after 50 commands.
        for (var i = 0; i < 20; i++)
            lab.PutAll(length: 1000);
        lab.Sleep(1000);
        var before = lab.SnapshotBytes;
        Assert.True(before > 100_000);
        lab.Join(1);
        lab.Await("deletion of the moved replicas", () => lab.SnapshotBytes <= before + 10_000
            && lab.Map.Shards.Index().All(shard => shard.Item.SequenceEqual(lab.NodesWith(shard.Index + 1))));
    });

    [Fact]
    public void TestJoinLeaveBasic5A() => ShardLab.Run(2, lab =>
    {
        lab.PutAll();
        lab.Join(1);
        lab.Leave(0);
        lab.Await("deletion of all shards of the founders", () => !lab.ShardsOn(0).Any());
        // The controller stops, too. Nobody needs it to read and write.
        lab.Shutdown(0);
        lab.CheckAll();
        lab.PutAll();
        lab.Start(0);
        lab.Join(0);
        lab.Leave(1);
        lab.Shutdown(1);
        lab.CheckAll();
    });

    [Fact]
    public void TestManyJoinLeaveReliable5A() => ShardLab.Run(6, ManyJoinLeave);

    [Fact]
    public void TestManyJoinLeaveUnreliable5A() => ShardLab.Run(6, lab =>
    {
        lab.Network.IsUnreliable = true;
        ManyJoinLeave(lab);
    });

    [Fact]
    public void TestShutdown5A() => ShardLab.Run(3, lab =>
    {
        lab.Join(1, 2);
        for (var i = 0; i < 12; i++)
            lab.PutAll();
        Assert.True(lab.SnapshotBytes > 0);
        for (var group = 0; group < 3; group++)
            lab.Shutdown(group);
        for (var group = 0; group < 3; group++)
            lab.Start(group);
        lab.CheckAll();
    });

    [Fact]
    public void TestProgressShutdown5A() => ShardLab.Run(4, lab =>
    {
        lab.Join(1, 2, 3);
        lab.PutAll();
        lab.Shutdown(2);
        lab.Shutdown(3);
        CheckLiveShards(lab, [1, 2, 3, 4, 5, 6]);
        lab.Start(2);
        lab.Start(3);
    });

    /// <summary>In the lab, only keys of other shards must answer. Here, a shard works while it moves.</summary>
    [Fact]
    public void TestProgressJoin5A() => ShardLab.Run(2, lab =>
    {
        lab.PutAll();
        for (var round = 0; round < 2; round++)
        {
            foreach (var change in new[] { lab.BeginJoin(lab.User, 1), null })
            {
                var moves = change ?? lab.BeginLeave(lab.User, 1);
                var reads = 0;
                while (!moves.IsDone)
                {
                    var check = lab.BeginCheck(lab.Random(60));
                    Assert.True(lab.IsWithin(_promptly, () => check.IsDone));
                    reads++;
                }

                Assert.True(reads >= 100, $"only {reads} reads");
            }
        }
    });

    [Fact]
    public void TestOneConcurrentClerkReliable5A() => ConcurrentClerks(1, isUnreliable: false);

    [Fact]
    public void TestManyConcurrentClerkReliable5A() => ConcurrentClerks(10, isUnreliable: false);

    [Fact]
    public void TestOneConcurrentClerkUnreliable5A() => ConcurrentClerks(1, isUnreliable: true);

    [Fact]
    public void TestManyConcurrentClerkUnreliable5A() => ConcurrentClerks(10, isUnreliable: true);

    private static void ManyJoinLeave(ShardLab lab)
    {
        lab.PutAll();
        for (var group = 1; group < 6; group++)
            lab.Join(group);
        lab.CheckAll();
        lab.PutAll();
        for (var group = 0; group < 5; group++)
            lab.Leave(group);
        lab.CheckAll();
    }

    private static void ConcurrentClerks(int clients, bool isUnreliable) => ShardLab.Run(3, lab =>
    {
        lab.Network.IsUnreliable = isUnreliable;
        var isOver = false;
        var uses = Enumerable.Range(0, clients).Select(_ => lab.BeginUse(lab.NewClient(), () => isOver)).ToArray();
        for (var round = 0; round < 2; round++)
        {
            lab.Join(1);
            lab.Join(2);
            lab.Sleep(200);
            lab.Leave(1 + round);
            lab.Leave(0);
            lab.Sleep(200);
            lab.Join(0);
            lab.Leave(2 - round);
        }

        isOver = true;
        lab.Await("the last operations", () => uses.All(use => use.IsDone));
    });

    /// <summary>
    /// Reads all keys while some nodes are down. Those whose shard has a majority must answer promptly, the others
    /// cannot answer.
    /// </summary>
    private static void CheckLiveShards(ShardLab lab, int[] live)
    {
        var checks = ShardLab.AllKeys.ToLookup(
            key => lab.Map.Shards[ShardLab.ShardOf(key) - 1].Intersect(live).Count() >= 2, lab.BeginCheck);
        Assert.NotEmpty(checks[true]);
        Assert.NotEmpty(checks[false]);
        Assert.True(lab.IsWithin(_promptly, () => checks[true].All(check => check.IsDone)));
        Assert.DoesNotContain(checks[false], check => check.IsDone);
    }
}
