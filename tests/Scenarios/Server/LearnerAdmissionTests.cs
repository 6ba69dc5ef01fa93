using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A learner that is small, old or absent does not harm the cluster.</summary>
public sealed class LearnerAdmissionTests
{
    private static readonly NodeId _learner = new(2);
    private static readonly TimeSpan _while = TimeSpan.FromSeconds(5);
    private static readonly MemberChange[] _promotion = [new(MemberChangeKind.Promote, _learner)];

    [Fact]
    public void A_learner_without_room_gets_no_data_until_it_has_more_memory() => Rig.Run(async rig =>
    {
        var memory = 50_000;
        var cluster = await StartAsync(rig, options => options with
        {
            KeyValue = new() { MaxHistoryBytes = 0, Memory = new(options.Replica.Raft.Id == _learner ? memory : 0) },
        });
        await using var clerk = await AddLearnerAsync(cluster);
        await cluster.StartAsync(2);
        await rig.SleepAsync(_while);

        for (var key = 0; key < 500; key++)
            await clerk.PutAsync($"{key}", "v");
        await rig.SleepAsync(_while);

        Assert.InRange(cluster.Follower.StateMachine.KeyCount, 1, 250);
        Assert.Contains("more memory", (await cluster.Follower.Node.Health.CheckAsync()).ToText());
        await Assert.ThrowsAsync<KvRejectedException>(async () => await clerk.ChangeMembersAsync(_promotion));
        await cluster.StopAsync(2);
        memory *= 100;
        await cluster.StartAsync(2);
        await rig.SleepAsync(_while);
        Assert.True((await clerk.ChangeMembersAsync(_promotion)).IsVoter(_learner));
    });

    [Theory]
    [InlineData(RecordedFormat.Newest, 0, 1)]
    [InlineData(RecordedFormat.Newest, 1 << 20, 0)]
    [InlineData(0, 0, 1)]
    public void A_full_store_is_unhealthy_beside_an_absent_learner(int format, int history, int alarms) =>
        Rig.Run(async rig =>
        {
            var cluster = await StartAsync(rig, options => options with
            {
                KeyValue = new() { MaxHistoryBytes = history, Limits = new() { MaxStoreBytes = 8_000 } },
                NewestFormat = format,
            });
            await using var clerk = await AddLearnerAsync(cluster);
            var probe = new HealthProbe(rig.Platform.Loop, rig.Platform.Time) { Health = cluster.Leader.Node.Health };
            await clerk.PutAsync("a", new byte[5_000]);

            await Assert.ThrowsAsync<KvRejectedException>(async () => await clerk.PutAsync("b", new byte[5_000]));

            Assert.Equal(alarms, cluster.Leader.StateMachine.Alarms.Raised.Count);
            Assert.False((await probe.HealthPageAsync("")).IsHealthy);
            Assert.True((await probe.HealthPageAsync("?exclude=NOSPACE")).IsHealthy);
            await clerk.DeleteAsync("a");
            Assert.Equal(alarms == 0, (await probe.HealthPageAsync("")).IsHealthy);
        });

    private static async Task<LabCluster> StartAsync(Rig rig, Func<KvServerOptions, KvServerOptions> configure)
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => configure(LabCluster.WithTimeout(Joining(options), Rig.Ms(300))),
        };
        await cluster.StartAsync();
        return cluster;
    }

    private static KvServerOptions Joining(KvServerOptions options) => options.Replica.Raft.Id == _learner
        ? options with { Replica = options.Replica with { FirstStart = FirstStart.Joins } }
        : options;

    private static async Task<Clerk> AddLearnerAsync(LabCluster cluster)
    {
        var clerk = cluster.NewClerk();
        await clerk.ChangeMembersAsync([new(MemberChangeKind.AddLearner, _learner, cluster.AddressOf(2))], force: true);
        return clerk;
    }
}
