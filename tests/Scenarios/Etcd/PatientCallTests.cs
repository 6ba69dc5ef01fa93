using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Scenarios.Rigs;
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
