using RaftKv.Client;
using RaftKv.Scenarios.Cluster.Mit;
using RaftKv.Sharding;
using Xunit;

namespace RaftKv.Scenarios.Cluster.Scenarios;

/// <summary>Shards that move while everything else fails.</summary>
public sealed class ShardScenarios
{
    private const int Nodes = 6;

    [Fact]
    public void Moves_under_partitions_crashes_and_failing_administrators() => ShardLab.Run(2, lab =>
    {
        var isOver = false;
        var uses = Enumerable.Range(0, 3).Select(_ => lab.BeginUse(lab.NewClient(), () => isOver)).ToArray();
        for (var round = 0; round < 20; round++)
        {
            lab.Network.IsUnreliable = lab.Random(4) == 0;
            var isParted = lab.Random(3) == 0;
            lab.Network.Partition([.. Enumerable.Range(0, Nodes).Where(_ => isParted && lab.Random(2) == 0)]);
            if (lab.Random(2) == 0)
                lab.CrashOrStart(lab.Random(Nodes));
            var administrator = lab.NewClient();
            ShardLab.Begin(administrator, shards => ChangeAsync(lab, shards));
            lab.Sleep(lab.Random(1500));
            if (lab.Random(2) == 0)
                administrator.Host.Crash(isPowerLoss: true);
        }

        isOver = true;
        lab.Heal();
        lab.Await("the last operations", () => uses.All(use => use.IsDone));
    });

    private static async Task ChangeAsync(ShardLab lab, ShardAdministrator shards)
    {
        var node = lab.NodesOf(lab.Random(2))[lab.Random(3)];
        try
        {
            switch (lab.Random(4))
            {
                case 0:
                    await shards.LeaveAsync([node.Id]);
                    break;
                case 1:
                    await shards.MoveAsync(1 + lab.Random(ShardLab.Shards), [node.Id, 1 + lab.Random(Nodes)]);
                    break;
                default:
                    await shards.JoinAsync([node]);
                    break;
            }
        }
        catch (KvRejectedException)
        {
            // Too few nodes would be left, or the node has not joined.
        }
    }
}
