using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A call waits up to its time-out for what is not its caller's fault.</summary>
public sealed class PatientCallTests
{
    private static readonly PutRequest _put =
        new() { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[100]) };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_first_call_waits_until_the_member_knows_its_users(bool getsMajority) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2)
        {
            Etcd = EtcdLimits.Default,
            Configure = options => LabCluster.WithTimeout(options, Rig.Ms(300)),
        };
        await cluster.StartAsync(1);
        var member = cluster.EtcdOf(cluster.Servers[0]);
        var began = rig.Now;

        var call = new LabCall(member, _put, login: null);
        Assert.Null(await new LabCall(member, new StatusRequest(), login: null).End);
        if (getsMajority)
            await cluster.StartAsync(2);

        Assert.Equal(getsMajority ? null : GrpcStatus.Unavailable, (await call.End)?.Status);
        Assert.Equal(getsMajority, rig.Now - began < EtcdLimits.Default.RequestTimeout);
    });

    [Theory]
    [InlineData(600_000, true)]
    [InlineData(800_000, false)]
    public void A_forwarded_put_that_advances_gets_as_long_as_in_etcd(int bytes, bool succeeds) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2)
        {
            HasOwnHosts = true,
            Etcd = EtcdLimits.Default,
            Configure = options => LabCluster.WithTimeout(options, Rig.Ms(1000)),
        };
        await cluster.StartAsync();
        var leader = cluster.HostOf(cluster.Leader);
        var follower = cluster.HostOf(cluster.Follower);
        var member = cluster.EtcdOf(cluster.Follower);
        var network = rig.World.Network;
        Link[] links = [network.Link(leader.Index, follower.Index), network.Link(follower.Index, leader.Index)];
        foreach (var link in links)
            link.Wire = new SharedWire(rig.World.Scheduler) { BytesPerSecond = 200_000 };
        var put = new PutRequest(_put) { Value = ByteString.CopyFrom(new byte[bytes]) };
        var began = rig.Now;

        var failure = await LabCluster.OnAsync(cluster.Follower, () => new LabCall(member, put, login: null).End);

        Assert.Equal(succeeds, failure is null);
        Assert.InRange(rig.Now - began, Rig.Ms(6000), Rig.Ms(7100));
    });

    [Fact]
    public void Results_that_fill_the_shared_session_fail_no_call() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Etcd = EtcdLimits.Default,
            Configure = options => options with { KeyValue = new() { Sizes = new() { FoundBytes = 250 } } },
        };
        await cluster.StartAsync();
        var member = cluster.EtcdOf(cluster.Leader);
        Assert.Null(await new LabCall(member, _put, login: null).End);
        var before = cluster.Leader.StateMachine.Revision;

        var swap = new PutRequest(_put) { PrevKv = true };
        LabCall[] calls = [.. Enumerable.Range(0, 10).Select(_ => new LabCall(member, swap, login: null))];

        foreach (var call in calls)
            Assert.Null(await call.End);
        Assert.Equal(before + calls.Length, cluster.Leader.StateMachine.Revision);
    });
}
