using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

public sealed class SharedBarrierTests
{
    [Fact]
    public void Gets_share_only_a_barrier_that_has_not_begun_and_leave_it_alone() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        var server = cluster.Follower;
        var options = cluster.OptionsOf(server.Replica.Raft.Id.Value);
        var hasher = new QuickHasher(rig.Platform, () => 0);
        using var member = new EtcdServices(server, options, rig.Platform, new(), hasher);
        await rig.SleepAsync(Rig.Moment);

        var (leaving, staying) = (Get(), Get());
        await Task.Yield();
        Assert.Equal(1, server.Replica.WaitingReads);
        var late = Get();
        await Task.Yield();
        Assert.Equal(2, server.Replica.WaitingReads);

        leaving.Cancel();
        Assert.Equal(GrpcStatus.Cancelled, (await leaving.End)?.Status);
        Assert.False(staying.End.IsCompleted);
        Assert.Null(await staying.End);
        Assert.Null(await late.End);

        LabCall Get() => new(member, new RangeRequest { Key = MeteredMember.Bytes("k") }, login: null);
    });
}
