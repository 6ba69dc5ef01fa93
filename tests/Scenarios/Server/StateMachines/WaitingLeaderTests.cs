using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>Five servers, whose leader's state machine waits for disk space. The nearest voter's disk hangs.</summary>
public sealed class WaitingLeaderTests
{
    private static readonly TimeSpan _timeout = new RaftOptions { Id = new(1) }.ElectionTimeout;

    private readonly List<Server> _servers = [];

    [Fact]
    public void The_leader_passes_over_a_voter_whose_disk_hangs() => Rig.Run(async rig =>
    {
        var (leader, hanging, others) = await StartAsync(rig);

        BeginToWait(leader);

        await rig.UntilAsync(() => others.Any(each => each.Raft.Role == Role.Leader), 5 * _timeout);
        Assert.NotEqual(Role.Leader, hanging.Raft.Role);
    });

    [Fact]
    public void Without_a_better_voter_the_leader_mostly_takes_commands() => Rig.Run(async rig =>
    {
        var (leader, _, others) = await StartAsync(rig);
        Array.ForEach(others, BeginToWait);
        await rig.SleepAsync(_timeout);

        BeginToWait(leader);

        var closed = 0;
        for (var sample = 0; sample < 100; sample++)
        {
            await rig.SleepAsync(_timeout * 0.7);
            closed += leader.Raft is { Role: Role.Leader, Successor.Value: 0 } ? 0 : 1;
        }

        Assert.InRange(closed, 0, 25);
    });

    private static void BeginToWait(Server server) => server.Host.Post(() =>
    {
        server.Machine.Hold();
        server.Machine.WaitsForDiskSpace = true;
        _ = server.Replica.QueryAsync(default);
    });

    private async Task<(Server Leader, Server Hanging, Server[] Others)> StartAsync(Rig rig)
    {
        var members = new Configuration(
            Enumerable.Range(1, 5).Select(id => new Member(new(id), $"n{id}", MemberRole.Voter)));
        var hosts = new List<SimNode>();
        foreach (var member in members.Members)
            hosts.Add(rig.World.AddNode(member.Address, platform => _ = StartServerAsync(member, platform)));
        hosts.ForEach(host => host.Start());
        await rig.SleepAsync(20 * _timeout);

        var leader = _servers.Single(each => each.Raft.Role == Role.Leader);
        Server[] followers = [.. _servers.Except([leader])];
        followers[0].Host.DiskFaults.FlushesHangUntilTicks = TimeSpan.TicksPerHour;
        foreach (var distant in followers[1..])
            rig.World.Network.Link(distant.Host.Index, leader.Host.Index).ExtraLatency = Rig.Ms(20);
        return (leader, followers[0], followers[1..]);

        async Task StartServerAsync(Member member, NodePlatform platform)
        {
            var node = new RaftNode(
                new() { ClusterId = SimCluster.ClusterId, Id = member.Id, Address = member.Address }, platform);
            var start = FirstStart.Founds(members);
            var options = new ReplicaOptions { Raft = new() { Id = member.Id }, FirstStart = start };
            var machine = new GatedText();
            var replica = await node.StartGroupAsync(GroupId.First, options, machine);
            _servers.Add(new Server(hosts[member.Id.Value - 1], replica, machine));
        }
    }

    private sealed record Server(SimNode Host, Replica<string> Replica, GatedText Machine)
    {
        public Raft Raft => Replica.Raft;
    }
}
