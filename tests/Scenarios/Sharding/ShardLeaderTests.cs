using RaftKv.Scenarios.Maintenance;
using Xunit;

namespace RaftKv.Scenarios.Sharding;

public sealed class ShardLeaderTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(6)]
    public void Leaders_spread_soon_after_a_rolling_restart_and_then_stay(int nodes) => OperatorLab.Run(
        lab =>
        {
            var store = new GrownStore(lab, shards: 29).GrowTo(nodes);
            for (var id = 1; id <= nodes; id++)
            {
                store[id].StopInOrder();
                store.Restart(id);
                lab.Sleep(500);
            }

            lab.Sleep(9_000);
            var even = 30 / nodes;
            Assert.All(store.Running, node => Assert.InRange(node.Server!.Node.LedGroupCount, even - 1, even + 1));

            var terms = Terms();
            lab.Sleep(10_000);
            Assert.Equal(terms, Terms());

            long Terms() =>
                store.Running.SelectMany(node => node.Shards!.Shards).Sum(shard => shard.Replica.Raft.Term.Value);
        },
        seeds: 1);
}
