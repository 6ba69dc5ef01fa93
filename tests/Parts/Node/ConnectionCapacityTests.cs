using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Parts.Node;

public sealed class ConnectionCapacityTests
{
    [Theory]
    [InlineData(1_000_000, 8_192, 0, 8_192, 8_192)]
    [InlineData(20_000, 100_000, 0, 18_976, 1_024)]
    [InlineData(20_000, 1_024, 5_000, 5_000, 1_024)]
    [InlineData(704, 8_192, 0, 528, 176)]
    [InlineData(704, 8_192, 5_000, 528, 176)]
    [InlineData(-64, 8_192, 0, 16, 16)]
    [InlineData(20_000, 8_192, 2, 2, 8_192)]
    public void The_ports_share_the_handles(int handles, int inMemory, int wanted, int etcd, int node)
    {
        var options = new NodeOptions { EtcdPort = 2379, EtcdMaxConnections = wanted };
        var room = new ConnectionCapacity(handles, inMemory);

        Assert.Equal(etcd, room.ForEtcd(options));
        Assert.Equal(node, room.ForNodePort(options));
    }

    [Fact]
    public void Without_an_etcd_port_the_node_port_gets_all_handles() =>
        Assert.Equal(5_000, new ConnectionCapacity(5_000, 8_192).ForNodePort(new NodeOptions()));

    [Theory]
    [InlineData(300, 10)]
    [InlineData(30_000, 60)]
    [InlineData(3_600_000, 600)]
    public void A_connection_may_stall_for_two_election_time_outs(int electionMs, int seconds)
    {
        var options = new NodeOptions { Id = 1, Members = { ["1"] = "a:1" }, ElectionTimeoutMs = electionMs };

        var rpc = options.ToServerOptions().Rpc;

        Assert.Equal(TimeSpan.FromSeconds(seconds), rpc.StallTimeout);
    }
}
