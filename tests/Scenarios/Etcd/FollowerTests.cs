using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

public sealed class FollowerTests
{
    private static readonly ByteString _key = ByteString.CopyFromUtf8("k");

    private readonly SimWorld _world = new(seed: 1);
    private readonly SeedConfiguration _settings = Schedule.Of(1, Benchmarks.Plain).Configuration;
    private readonly SimCluster _cluster;
    private readonly EtcdServices[] _services;
    private readonly int _leader;

    public FollowerTests()
    {
        (_cluster, _services) = (new SimCluster(_world, _settings), new EtcdServices[_settings.Nodes]);
        _cluster.ServerStarted += (host, server, options, platform) =>
            _services[host] = new(server, options, platform, new EtcdLimits(), new PasswordHasher());
        foreach (var host in _cluster.Hosts)
            host.Start();
        _world.RunFor(_settings.ElectionTimeout * 10);
        _leader = _cluster.ServerOn(0)!.Replica.Raft.Leader.Value - 1;
    }

    private int Follower => (_leader + 1) % _settings.Nodes;

    [Fact]
    public void A_serializable_read_sees_the_write_that_its_member_has_answered()
    {
        var written = Put(Follower);

        var read = Ask<RangeResponse>(Follower, new RangeRequest { Key = _key, Serializable = true });

        Assert.Equal(written, Assert.Single(read.Kvs).ModRevision);
    }

    [Fact]
    public void A_new_watch_begins_after_the_write_that_its_member_has_answered()
    {
        var written = Put(Follower);

        var created = Ask<WatchResponse>(
            Follower, new WatchRequest { CreateRequest = new() { Key = _key } });

        Assert.Equal(written, created.Header.Revision);
    }

    [Fact]
    public void A_member_that_has_lost_its_leader_after_a_write_still_answers_serializable_reads()
    {
        Put(Follower);
        _cluster.Hosts[_leader].Pause();

        var read = Ask<RangeResponse>(Follower, new RangeRequest { Key = _key, Serializable = true });

        Assert.Empty(read.Kvs);
    }

    [Fact]
    public void A_follower_applies_the_last_write_long_before_the_next_heartbeat()
    {
        for (var i = 0; i < 5; i++)
        {
            var written = Put(_leader);

            Assert.True(_world.RunUntil(
                () => _cluster.ServerOn(Follower)!.StateMachine.Revision == written,
                _settings.Raft.HeartbeatInterval / 4));
        }
    }

    private long Put(int host) => Ask<PutResponse>(host, new PutRequest { Key = _key }).Header.Revision;

    private T Ask<T>(int host, IMessage request)
    {
        LabCall? call = null;
        _cluster.Hosts[host].Post(() => call = new LabCall(_services[host], request, login: null));
        Assert.True(_world.RunUntil(() => call?.Responses.Count > 0, _settings.ElectionTimeout / 2));
        return Assert.IsType<T>(call!.Responses[0]);
    }
}
