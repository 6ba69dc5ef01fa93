using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>Nodes that stop in order, as after SIGTERM.</summary>
public sealed class ShutdownScenarios
{
    [Fact]
    public void A_node_stops_without_an_error_while_it_asks_for_the_map_of_the_shards() => Run(lab =>
    {
        var founders = lab.Found(1, shards: 2);
        var joined = lab.Join(founders, 2, shards: 2);
        founders[0].Host.Pause();
        lab.Sleep(1_000);

        Assert.True(joined.Post(_ => joined.Node!.StopAsync()));
        lab.World.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(lab.World.Failure);
    });

    [Fact]
    public void A_node_with_shards_stops_if_it_is_told_twice() => Run(lab =>
    {
        var machine = lab.Found(1, shards: 2)[0];
        lab.Sleep(1_000);
        var hasStopped = false;

        Assert.True(machine.Post(async _ =>
        {
            var node = machine.Node!;
            await Task.WhenAll(node.StopAsync(), node.StopAsync());
            hasStopped = true;
        }));
        lab.World.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(lab.World.Failure);
        Assert.True(hasStopped);
    });
}
