using System.Net;
using RaftKv.Hosting.Sockets;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class BoundAddressTests
{
    [Theory]
    [InlineData("kv1:7001", "127.0.1.1:7001", true)]
    [InlineData("kv1:7001", "[::1]:7001", true)]
    [InlineData("kv1:7001", "10.0.0.1:7001", false)]
    [InlineData("localhost:7001", "127.0.0.1:7001", false)]
    public void The_log_has_the_address_of_a_name_and_blames_the_hosts_file(string name, string bound, bool blames)
    {
        using var log = new FakeLogger();

        BoundAddress.Log(log, name, IPEndPoint.Parse(bound));

        var line = Assert.Single(log.Lines);
        Assert.Contains(bound, line);
        Assert.Equal(blames, line.Contains("/etc/hosts", StringComparison.Ordinal));
    }
}
