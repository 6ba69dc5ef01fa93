using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Rpc;

public sealed class LateResponseTests
{
    [Fact]
    public void The_late_response_of_a_service_does_not_end_the_other_calls()
    {
        Rig.Run(async rig =>
        {
            var service = new ServiceId(ServiceId.FirstFree);
            using var node = new RaftNode(new LabCluster(rig, 1).OptionsOf(1).Node, rig.Platform);
            node.Serve(service, async (_, request) =>
            {
                await rig.SleepAsync(Rig.Moment * 2);
                return request;
            });
            using var client = new ServiceClient(rig.Platform, SimCluster.ClusterId, node.Options.Address);
            byte[] bytes = [.. "no reply of a store"u8];

            var failure = await Record.ExceptionAsync(
                () => client.CallAsync(service, GroupId.First, bytes, Rig.Moment));
            var second = await client.CallAsync(service, GroupId.First, bytes, Rig.Moment * 3);

            Assert.IsType<ClerkOutcomeUnknownException>(failure);
            Assert.Equal(bytes, second.ToArray());
        });
    }
}
