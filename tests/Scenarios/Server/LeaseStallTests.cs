using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class LeaseStallTests
{
    /// <summary>A member's first write for a client of etcd needs a session, and so an earlier commit.</summary>
    [Fact]
    public void A_renewal_that_waits_for_its_session_in_a_stall_keeps_the_lease() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => LabCluster.WithTimeout(options, TimeSpan.FromSeconds(1)),
        };
        await cluster.StartAsync();
        await using var first = cluster.NewClerk();
        await using var second = cluster.NewClerk();
        var lease = (await first.ExecuteAsync(KvRequest.GrantLease(TimeSpan.FromSeconds(4)))).Leases![0].Id;
        await rig.SleepAsync(TimeSpan.FromSeconds(1.5));

        rig.Host.DiskFaults.FlushesHangUntilTicks = (rig.Now + TimeSpan.FromSeconds(3)).Ticks;
        var renewed = await second.ExecuteAsync(KvRequest.RenewLease(lease));

        Assert.Equal(lease, renewed.Leases?.SingleOrDefault()?.Id);
    });
}
