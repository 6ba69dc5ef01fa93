using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The call <c>Maintenance.Snapshot</c> in a simulated cluster.</summary>
public sealed class SnapshotCallTests
{
    private readonly SimWorld _world = new(seed: 1);
    private readonly SimCluster _cluster;
    private readonly Dictionary<int, (EtcdServices Services, NodePlatform Platform)> _members = [];

    public SnapshotCallTests()
    {
        _cluster = new SimCluster(_world, Schedule.Of(1, Benchmarks.Plain).Configuration);
        _cluster.ServerStarted += (host, server, options, platform) => _members[host] = (
            new EtcdServices(server, options, platform, new EtcdLimits(), new QuickHasher(platform, () => 1)),
            platform);
        foreach (var host in _cluster.Hosts)
            host.Start();
        _world.RunFor(TimeSpan.FromSeconds(5));
    }

    [Fact]
    public void The_last_member_of_a_cluster_still_gives_a_snapshot()
    {
        foreach (var host in _cluster.Hosts.Skip(1))
            host.Crash(isPowerLoss: false);
        _world.RunFor(TimeSpan.FromSeconds(5));
        var call = new SnapshotCall(reads: true);

        Assert.Null(Run(call));

        using var image = new SnapshotImage([.. call.Bytes]);
        Assert.Equal(_cluster.ServerOn(0)!.StateMachine.Revision, image.Restore().Revision);
    }

    [Fact]
    public void A_client_that_reads_nothing_loses_its_call_and_no_longer_keeps_the_history()
    {
        var history = _cluster.ServerOn(0)!.StateMachine.History;
        var kept = history.Kept;

        Assert.Equal("etcdserver: request timed out", Run(new SnapshotCall(reads: false))?.Message);

        Assert.Equal(kept, history.Kept);
    }

    private EtcdException? Run(SnapshotCall call)
    {
        Task<EtcdException?>? running = null;
        _members[0].Platform.Loop.Post(
            _ => running = _members[0].Services.RunAsync("/etcdserverpb.Maintenance/Snapshot", call), null);
        Assert.True(_world.RunUntil(() => running?.IsCompleted == true, TimeSpan.FromSeconds(70)));
        return running!.GetAwaiter().GetResult();
    }

    private sealed class SnapshotCall(bool reads) : Call
    {
        public List<byte> Bytes { get; } = [];

        public override string? Token => null;

        public override bool RequiresLeader => false;

        public override ClientConnection Connection { get; } = new();

        protected override void Add(IMessage response) => Bytes.AddRange(((SnapshotResponse)response).Blob);

        protected override ValueTask<bool> SendAsync() =>
            reads ? new(true) : new RaftKv.Etcd.Calls.Signal().TryWaitAsync(Cancellation);

        protected override ValueTask<IMessage?> ReceiveAsync(MessageParser parser) => new(new SnapshotRequest());
    }
}
