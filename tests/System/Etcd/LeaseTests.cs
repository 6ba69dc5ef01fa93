using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

public sealed class LeaseTests(EtcdNode node) : IClassFixture<EtcdNode>
{
    [Fact]
    public async Task Renewals_of_one_stream_share_flushes_and_are_answered_in_order()
    {
        const int Renewals = 1000;
        await node.Client.CallAsync(
            "/etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = 1, TTL = 600 }, LeaseGrantResponse.Parser);
        var before = await FlushesAsync();
        await using var stream = await node.Client.OpenAsync(
            "/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveResponse.Parser);
        for (var i = 0; i < Renewals; i++)
            await stream.WriteAsync(new LeaseKeepAliveRequest { ID = i % 3 });
        stream.EndRequests();
        for (var i = 0; i < Renewals; i++)
        {
            var response = (await stream.ReadAsync())!;
            Assert.Equal((i % 3, i % 3 == 1 ? 600 : 0), (response.ID, response.TTL));
        }

        Assert.Null(await stream.ReadAsync());
        Assert.InRange(await FlushesAsync() - before, 1, Renewals / 2);
    }

    private async Task<double> FlushesAsync()
    {
        using var http = new HttpClient();
        return new MetricsText(await http.GetStringAsync(new Uri($"http://{node.Endpoint}/metrics")))[
            "etcd_disk_wal_fsync_duration_seconds_count"];
    }
}
