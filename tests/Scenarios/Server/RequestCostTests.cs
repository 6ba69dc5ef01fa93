using System.Diagnostics.Metrics;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>What requests cost a calm server, when its timers end them, and what its metrics say.</summary>
public sealed class RequestCostTests
{
    [Theory]
    [InlineData(ReadConsistency.Log, 1)]
    [InlineData(ReadConsistency.ReadIndex, 0)]
    [InlineData(ReadConsistency.Lease, 0)]
    [InlineData(ReadConsistency.Stale, 0)]
    public void Only_a_read_by_the_log_costs_an_entry(ReadConsistency how, int entries) => Run(async (_, server, _) =>
    {
        var last = server.Replica.Raft.LastIndex;

        var reply = await server.ExecuteAsync(LabCluster.Command(KvRequest.Get("k")) with { Consistency = how });

        Assert.Equal((KvStatus.Ok, last + entries), (reply.Status, server.Replica.Raft.LastIndex));
    });

    [Fact]
    public void Retries_in_progress_share_an_entry_and_are_counted() => Run(async (_, server, _) =>
    {
        var opened = await server.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession));
        var write = LabCluster.Command(KvRequest.Delete("k")) with { ClientId = opened.Result.Session!.Client };
        var last = server.Replica.Raft.LastIndex;

        for (var rounds = 0; rounds < 2; rounds++)
            await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => server.ExecuteAsync(write).AsTask()));

        var metrics = ServerMetrics.Read(server);
        Assert.Equal(last + 2, server.Replica.Raft.LastIndex);
        Assert.Equal(4, metrics["raftkv_client_retries_total under_way"]);
        Assert.Equal(1, metrics["raftkv_client_retries_total applied"]);
    });

    [Fact]
    public void A_command_that_fits_into_no_message_is_refused() => Run(async (_, server, _) =>
    {
        server.Replica.MaxCommandBytes = 100;

        var reply = await server.ExecuteAsync(LabCluster.Command(KvRequest.Put("k", new byte[100])));

        Assert.Equal(KvReason.CommandTooLarge, reply.Result.Refusal?.Reason);
    });

    [Fact]
    public void Leases_that_need_several_commands_to_end_wait_for_one_timer() => Run(async (rig, server, clerk) =>
    {
        for (var key = 0; key < 5; key++)
        {
            var lease = await clerk.GrantLeaseAsync(LabCluster.ElectionTimeout - (Rig.Moment * key));
            await clerk.ExecuteAsync(KvRequest.Put($"{key}", "v") with { Lease = lease.Id });
        }

        await rig.SleepAsync(LabCluster.ElectionTimeout * 1.5);

        Assert.Equal(0, server.StateMachine.LeaseCount);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(55)]
    public void A_watch_without_a_change_ends_after_its_time(int seconds) => Run(async (rig, server, _) =>
    {
        var time = TimeSpan.FromSeconds(seconds);
        var began = rig.Now;

        await server.ExecuteAsync(LabCluster.Command(KvRequest.Watch(KvScan.Of("other"), 1, time)));

        Assert.InRange(rig.Now - began, time, time + (LabCluster.ElectionTimeout / 2));
    });

    [Fact]
    public void The_metrics_time_each_write_and_its_flush() => Run(async (_, server, clerk) =>
    {
        await clerk.PutAsync("k", "v");
        var timed = new List<(string Name, double Seconds)>();
        using var meter = new KvServerMeter(server);
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == meter.Meter)
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => timed.Add((instrument.Name, value)));
        listener.Start();

        await clerk.PutAsync("k", "v");

        Assert.Single(timed, each => each.Name == "raftkv_proposal_duration_seconds");
        Assert.Single(timed, each => each.Name == "etcd_disk_wal_fsync_duration_seconds");
        Assert.All(timed, each => Assert.InRange(each.Seconds, 0, Rig.Moment.TotalSeconds));
    });

    /// <summary>Each test also shows that a stopped node leaves no timer, file or connection.</summary>
    private static void Run(Func<Rig, KvServer, Clerk, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => options with { KeyValue = new() { Sizes = new() { ExpiredKeys = 1 } } },
        };
        await cluster.StartAsync();
        await rig.SleepAsync(LabCluster.ElectionTimeout);
        var clerk = cluster.NewClerk();
        await test(rig, cluster.Leader, clerk);
        await cluster.EndAsync(clerk);
    });
}
