using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Reads and read barriers wait for a leader, but not for ever.</summary>
public sealed class LocalReadTests
{
    private LabCluster _cluster = null!;
    private KvServer _follower = null!;

    public static TheoryData<string> Methods => ["Range", "MemberList", "Defragment"];

    [Theory]
    [MemberData(nameof(Methods))]
    public void A_read_outlasts_an_election(string method) => Run(async _ =>
    {
        _cluster.HostOf(_cluster.Leader).Pause();

        var call = await BeginAsync(method);

        Assert.Null(await call.End);
    });

    [Theory]
    [MemberData(nameof(Methods))]
    public void A_read_without_a_majority_moves_or_fails_at_its_time_out(string method) => Run(async rig =>
    {
        PauseOthers();
        var began = rig.Now;

        var call = await BeginAsync(method);

        // No other member can defragment this one.
        var moves = method != "Defragment";
        var (text, seconds) = moves ? (EtcdException.Elsewhere().Message, 2.6) : ("etcdserver: no leader", 5);
        Assert.Equal(text, (await call.End)?.Message);
        Assert.InRange((rig.Now - began).TotalSeconds, seconds - 0.1, seconds + 0.01);
    });

    [Theory]
    [InlineData(10)]
    [InlineData(800)]
    public void A_read_ends_when_its_client_leaves(int afterMs) => Run(async rig =>
    {
        PauseOthers();
        var call = await BeginAsync("Range");
        await rig.SleepAsync(Rig.Ms(afterMs));
        var leaves = rig.Now;

        _cluster.HostOf(_follower).Post(() => call.Cancel(EtcdException.Cancelled()));

        Assert.Equal(GrpcStatus.Cancelled, (await call.End)?.Status);
        Assert.Equal(leaves, rig.Now);
    });

    [Fact]
    public void A_read_ends_when_its_member_stops() => Run(async rig =>
    {
        PauseOthers();
        var call = await BeginAsync("Range");
        await rig.SleepAsync(Rig.Ms(10));

        _cluster.HostOf(_follower).Post(_cluster.EtcdOf(_follower).Dispose);

        Assert.Equal("etcdserver: server stopped", (await call.End)?.Message);
    });

    [Fact]
    public void A_barrier_waits_for_the_committed_writes_and_reads_no_key() => Run(async rig =>
    {
        await using var clerk = _cluster.NewClerk();
        var link = rig.World.Network.Link(_cluster.HostOf(_cluster.Leader).Index, _cluster.HostOf(_follower).Index);
        link.Conditions = new() { LatencyLeast = Rig.Ms(100) };
        var revision = await clerk.PutAsync("k", "v");
        var operations = _follower.Operations.Measure().Sum(count => count.Value);
        Assert.True(_follower.StateMachine.Revision < revision);

        var call = await BeginAsync("MemberList");

        Assert.Null(await call.End);
        Assert.Equal(revision, _follower.StateMachine.Revision);
        Assert.Equal(operations, _follower.Operations.Measure().Sum(count => count.Value));
    });

    private void Run(Func<Rig, Task> test) => Rig.Run(async rig =>
    {
        _cluster = new LabCluster(rig, 3) { HasOwnHosts = true, Etcd = new() };
        await _cluster.StartAsync();
        _follower = _cluster.Follower;
        await test(rig);
    });

    private void PauseOthers()
    {
        foreach (var other in _cluster.Servers.Except([_follower]))
            _cluster.HostOf(other).Pause();
    }

    private Task<LabCall> BeginAsync(string method)
    {
        IMessage request = method switch
        {
            "Range" => new RangeRequest { Key = EtcdCalls.Bytes("k") },
            "MemberList" => new MemberListRequest { Linearizable = true },
            _ => new DefragmentRequest(),
        };
        var member = _cluster.EtcdOf(_follower);
        return LabCluster.OnAsync(_follower, () => Task.FromResult(new LabCall(member, request, login: null)));
    }
}
