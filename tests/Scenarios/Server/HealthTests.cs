using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>The health check names accidents of operation, with their remedies. Three nodes, in virtual time.</summary>
public sealed class HealthTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);
    private readonly SimWorld _world = new(1);
    private readonly KvServer?[] _servers = new KvServer?[3];
    private readonly string[] _addresses = ["n1", "n2", "n3"];
    private readonly SimNode[] _hosts;
    private FirstStart _start;

    public HealthTests()
    {
        _start = FirstStart.Founds(new Configuration(Members()));
        _hosts = [.. Enumerable.Range(0, 3).Select(Add)];
        foreach (var host in _hosts)
            host.Start();
        AwaitHealthy(0, 1, 2);
    }

    private int Leader => Array.FindIndex(_servers, server => server?.Replica.Raft.Role == Role.Leader);

    [Fact]
    public void A_member_that_is_wiped_and_founded_again_stops()
    {
        var victim = (Leader + 1) % 3;
        Write(Leader);
        Stop(victim);
        ((SimStorage)_hosts[victim].Storage).Volume.Wipe();

        _hosts[victim].Start();
        _world.RunFor(TimeSpan.FromSeconds(3));

        Assert.False(Check(victim).IsHealthy);
        Assert.Contains("new id", _servers[victim]!.Node.Find(GroupId.First)!.Fault);
    }

    [Theory]
    [InlineData("wiped and joining")]
    [InlineData("an old copy")]
    public void A_member_that_has_lost_data_is_named_and_left_in_peace(string directory)
    {
        var (leader, victim) = (Leader, (Leader + 1) % 3);
        var volume = ((SimStorage)_hosts[victim].Storage).Volume;
        var copy = volume.Files.ToDictionary(file => file.Key, file => Read(file.Value));
        Write(leader);
        Stop(victim);
        volume.Wipe();
        foreach (var (name, bytes) in directory == "an old copy" ? copy : [])
            volume.OpenOrCreate(name).Write(0, bytes);
        _start = directory == "wiped and joining" ? FirstStart.Joins : _start;
        _hosts[victim].Start();
        _world.RunFor(TimeSpan.FromSeconds(3));

        var report = Check(victim);
        Assert.False(report.IsHealthy);
        Assert.Contains("new id", report.ToText());
        if (directory != "wiped and joining")
            Assert.StartsWith($"[-]data failed: node {victim + 1} has lost data", report.ToText());
        var replica = _servers[leader]!.Replica;
        Assert.Equal(
            [new NodeId(victim + 1)],
            replica.Raft.DescribeFollowers().Where(follower => follower.HasLostData).Select(follower => follower.Id));
        AwaitHealthy(leader, 3 - leader - victim);

        // Only heartbeats go on: fewer than 30 a second to each follower.
        var sent = replica.Outbox.AppendEntriesSent;
        _world.RunFor(TimeSpan.FromSeconds(10));
        Assert.InRange(replica.Outbox.AppendEntriesSent - sent, 1, 600);
    }

    [Fact]
    public void A_member_that_was_only_away_has_lost_nothing()
    {
        var (leader, away) = (Leader, (Leader + 1) % 3);
        Stop(away);
        Write(leader);
        _hosts[away].Start();
        var raft = _servers[leader]!.Replica.Raft;
        Assert.False(_world.RunUntil(
            () => raft.DescribeFollowers().Any(follower => follower.HasLostData), TimeSpan.FromSeconds(5)));
        AwaitHealthy(away);
    }

    [Fact]
    public void An_own_address_that_the_cluster_does_not_know_is_a_fault()
    {
        Stop(2);
        (_addresses[2], _start) = ("elsewhere", FirstStart.Refused);
        _hosts[2].Start();
        _world.RunFor(TimeSpan.FromSeconds(3));
        Assert.Contains(
            "[-]address failed: the cluster knows node 3 at n3, but the options say elsewhere; correct the options, or "
            + "run `client member move 3 elsewhere`",
            Check(2).ToText());
        Assert.Single(_servers[2]!.Node.Health.Faults);
    }

    [Fact]
    public void Another_address_of_another_member_is_a_fault_only_without_a_leader()
    {
        _addresses[1] = "elsewhere";
        _servers[0]!.Node.Health.Configured = Members();
        AwaitHealthy(0);
        Stop(1);
        Stop(2);
        _world.RunFor(TimeSpan.FromSeconds(3));
        Assert.Contains("knows node 2 at n2, but the options say elsewhere", Check(0).ToText());
    }

    [Fact]
    public void A_certificate_causes_a_warning_for_30_days_and_then_a_fault()
    {
        var health = _servers[0]!.Node.Health;
        var at = _hosts[0].Time.GetUtcNow() + TimeSpan.FromDays(30) + TimeSpan.FromSeconds(5);
        health.Certificate = () => new CertificateExpiry("node.crt", at);
        Assert.Empty(health.Warnings);
        _world.RunFor(TimeSpan.FromSeconds(6));
        Assert.StartsWith("a certificate in node.crt expires within 30 d", Assert.Single(health.Warnings));
        Assert.True(Check(0).IsHealthy);

        at -= TimeSpan.FromDays(30);
        Assert.Contains("[-]certificate failed: a certificate in node.crt expired", Check(0).ToText());
        at += TimeSpan.FromDays(365);
        Assert.True(Check(0).IsHealthy);
    }

    private static byte[] Read(SimFile file)
    {
        var bytes = new byte[file.Length];
        file.Read(0, bytes);
        return bytes;
    }

    private Member[] Members() =>
        [.. _addresses.Select((address, at) => new Member(new NodeId(at + 1), address, MemberRole.Voter))];

    private SimNode Add(int at) => _world.AddNode(_addresses[at], async void (platform) =>
        _servers[at] = await KvServer.StartAsync(
            new KvServerOptions
            {
                ClusterId = "health",
                Address = _addresses[at],
                ListenAddress = $"n{at + 1}",
                Replica = new() { Raft = new RaftOptions { Id = new NodeId(at + 1) }, FirstStart = _start },
            },
            platform));

    private void Stop(int at)
    {
        _hosts[at].Crash(isPowerLoss: false);
        _servers[at] = null;
    }

    private void Write(int leader)
    {
        var server = _servers[leader]!;
        var before = server.Replica.Applied;
        _hosts[leader].Post(() => _ = server.ExecuteAsync(
            new KvCommand(new KvRequest(KvOperation.OpenSession, KvKey.Empty), new(7), new(1), new(1))).AsTask());
        _world.RunFor(TimeSpan.FromSeconds(1));
        Assert.True(server.Replica.Applied > before);
    }

    private HealthReport Check(int at)
    {
        HealthReport? report = null;
        _hosts[at].Post(async void () => report = await _servers[at]!.Node.Health.CheckAsync());
        var longest = _servers[at]!.Node.Health.LongestCheck;
        Assert.True(_world.RunUntil(() => report is not null, longest * 1.1), $"{_world.Failure}");
        return report!;
    }

    private void AwaitHealthy(params int[] nodes)
    {
        Assert.True(_world.RunUntil(() => Leader >= 0, _patience), $"{_world.Failure}");
        _world.RunFor(TimeSpan.FromSeconds(2));
        Assert.All(nodes, at => Assert.DoesNotContain("[-]", Check(at).ToText()));
    }
}
