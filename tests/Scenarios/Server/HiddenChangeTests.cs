using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class HiddenChangeTests
{
    [Fact]
    public void A_change_of_an_internal_key_wakes_only_the_watches_that_show_it() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();
        var server = cluster.Leader;
        var opened = await server.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession));
        var next = server.StateMachine.Revision + 1;
        var hiding = server.Watches.Subscribe(new KvScan { HidesInternalKeys = true }, next, _ => { });
        var showing = server.Watches.Subscribe(new KvScan(), next, _ => { });

        var put = LabCluster.Command(KvRequest.Put("\0raftkv/other", "value"u8.ToArray()));
        await server.ProposeAsync(put with { ClientId = opened.Result.Session!.Client });

        Assert.False(showing.IsWaiting);
        Assert.True(hiding.IsWaiting);
    });
}
