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

    [Fact]
    public void Leases_that_become_due_during_every_commit_leave_room_for_compactions() => Rig.Run(async rig =>
    {
        const int HistoryBytes = 100_000;
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => LabCluster.WithTimeout(options, TimeSpan.FromSeconds(1)) with
            {
                Storage = new(),
                KeyValue = options.KeyValue with { MaxHistoryBytes = HistoryBytes },
            },
        };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        foreach (var numbers in Enumerable.Range(0, 3_000).Chunk(50))
            await Task.WhenAll(numbers.Select(number => GrantAsync(TimeSpan.FromMilliseconds(10_000 + (4 * number)))));
        await rig.SleepAsync(TimeSpan.FromSeconds(10));
        rig.Host.DiskFaults.LeastFlushTime = TimeSpan.FromMilliseconds(20);
        var machine = cluster.Leader.StateMachine;

        for (var put = 0; put < 50; put++)
        {
            await clerk.PutAsync("key", new string('v', HistoryBytes / 10));
            await rig.SleepAsync(TimeSpan.FromMilliseconds(100));
            Assert.InRange(machine.HistoryBytes, 0, 2 * HistoryBytes);
        }

        Assert.InRange(machine.LeaseCount, 1, 2_000);

        async Task GrantAsync(TimeSpan time) => await clerk.ExecuteAsync(KvRequest.GrantLease(time));
    });
}
