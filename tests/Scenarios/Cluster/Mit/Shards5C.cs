using Xunit;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>Lab 5C: several administrators at the same time.</summary>
[Trait("Length", "long")]
public sealed class Shards5C
{
    [Fact]
    public void TestConcurrentReliable5C() => ConcurrentAdministrators(isUnreliable: false);

    /// <summary>The lab needs a lock for this. Here a change is one atomic write.</summary>
    [Fact]
    public void TestAcquireLockConcurrentUnreliable5C() => ConcurrentAdministrators(isUnreliable: true);

    [Fact]
    public void TestPartitionControllerJoin5C() => ShardLab.Run(3, lab =>
    {
        lab.PutAll();
        // The join cannot finish, because the new nodes are down.
        lab.Shutdown(2);
        var former = lab.NewClient();
        lab.BeginJoin(former, 2);
        lab.Sleep(1000);
        lab.SetReachable(former, false);

        lab.Leave(2);
        lab.Join(1);
        lab.SetReachable(former, true);
        lab.Start(2);
        lab.Sleep(5000);
        Assert.All(lab.Map.Shards, nodes => Assert.DoesNotContain(nodes, node => node > 6));
        Assert.Empty(lab.ShardsOn(2));
        lab.CheckAll();
    });

    [Fact]
    public void TestPartitionRecoveryReliableNoClerk5C() => PartitionRecovery(0, isUnreliable: false);

    [Fact]
    public void TestPartitionRecoveryUnreliableNoClerk5C() => PartitionRecovery(0, isUnreliable: true);

    [Fact]
    public void TestPartitionRecoveryReliableClerks5C() => PartitionRecovery(5, isUnreliable: false);

    [Fact]
    public void TestPartitionRecoveryUnreliableClerks5C() => PartitionRecovery(5, isUnreliable: true);

    private static void ConcurrentAdministrators(bool isUnreliable) => ShardLab.Run(5, lab =>
    {
        lab.Network.IsUnreliable = isUnreliable;
        lab.PutAll();
        var jobs = Enumerable.Range(1, 4).Select(group => ShardLab.Begin(lab.NewClient(), async administrator =>
        {
            for (var round = 0; round < 3; round++)
            {
                await administrator.JoinAsync(lab.NodesOf(group));
                await administrator.LeaveAsync([.. lab.NodesOf(group).Select(node => node.Id)]);
            }
        })).ToArray();
        lab.Await("the last change", () => jobs.All(job => job.IsDone), TimeSpan.FromMinutes(5));
        lab.Await("news of the last change", () => lab.Map.Nodes.Count == 3);
        lab.CheckAll();
    });

    private static void PartitionRecovery(int clients, bool isUnreliable) => ShardLab.Run(3, lab =>
    {
        lab.Network.IsUnreliable = isUnreliable;
        lab.PutAll();
        var isOver = false;
        var uses = Enumerable.Range(0, clients).Select(_ => lab.BeginUse(lab.NewClient(), () => isOver)).ToArray();
        for (var round = 0; round < 4; round++)
        {
            var former = lab.NewClient();
            lab.BeginJoin(former, 1 + (round % 2));
            lab.Sleep(lab.Random(200));
            lab.SetReachable(former, false);
            lab.Join(2 - (round % 2));
            lab.Leave(1, 2);
            lab.SetReachable(former, true);
            lab.CheckAll();
        }

        isOver = true;
        lab.Await("the last operations", () => uses.All(use => use.IsDone));
    });
}
