using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Keeps the log of a repaired cluster growing until each member has caught up and served a read. In an idle cluster,
/// even a follower that needs snapshot after snapshot would catch up.
/// </summary>
internal sealed class RecoveryUnderLoad(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
{
    public const string Property = "each member recovers under load";

    /// <summary>A follower that gets its entries one by one can receive them this many times as fast.</summary>
    private const int Headroom = 4;

    private const int MostStepsToOvertake = 10;

    private static readonly KvCommand _get = new(KvRequest.Get("k0"), default, new RequestId(1), new RequestId(1));

    private readonly HashSet<NodeId> _recovered = [];

    /// <summary>Makes a follower need a snapshot. After the faults alone, most get theirs before the load.</summary>
    public void LeaveFollowerBehind()
    {
        if (cluster.Machines.FirstOrDefault(Overtaking.CanSpare) is not { } follower)
            return;
        var overtaking = new Overtaking(cluster, follower, follower.Server!);
        for (var step = 0; step < MostStepsToOvertake && overtaking.Step(); step++)
            world.RunFor(configuration.ElectionTimeout / 8);
        overtaking.End();
    }

    /// <param name="timeOfEntry">The time to send an entry, flush it and acknowledge it.</param>
    /// <param name="patience">The time in which an idle cluster must converge.</param>
    public void Run(TimeSpan timeOfEntry, TimeSpan patience)
    {
        var pause = (configuration.ElectionTimeout / 8) + (timeOfEntry * Headroom);
        var limit = patience * Headroom / (Headroom - 1);
        var end = world.Now + limit;
        while (world.Failure is null && FindProblem() is { } problem)
        {
            if (world.Now >= end)
                world.Fail(Property, $"after {Seconds.Duration(limit)}, {problem}; {cluster.DescribeFollowers()}");
            else
                Step(pause);
        }
    }

    private void Step(TimeSpan pause)
    {
        var committed = cluster.Checks.LastCommitted;
        // A read through the log adds an entry, and changes nothing that the clients' checks would have to know.
        foreach (var leader in cluster.Leaders)
            Read(leader, ReadConsistency.Log);
        world.RunFor(pause);
        foreach (var machine in cluster.Machines)
        {
            if (machine.Server?.Replica.Applied >= committed && !_recovered.Contains(machine.Member.Id))
                Read(machine, ReadConsistency.ReadIndex);
        }
    }

    private void Read(Machine machine, ReadConsistency consistency)
    {
        var server = machine.Server!;
        machine.Host.Post(async () =>
        {
            var reply = await server.ExecuteAsync(_get with { Consistency = consistency });
            if (reply.Status == KvStatus.Ok)
                _recovered.Add(server.Replica.Raft.Id);
        });
    }

    private string? FindProblem()
    {
        if (cluster.Leaders.MaxBy(machine => machine.Server!.Replica.Raft.Term)?.Server is not { } leader)
            return "no server leads";
        var behind = cluster.ServersOf(cluster.Current.Groups[0]).FirstOrDefault(server => IsAwaited(server, leader));
        return behind is null ? null : $"{behind.Replica.Raft.Id} has not caught up and served a read";
    }

    private bool IsAwaited(KvServer server, KvServer leader)
    {
        var id = server.Replica.Raft.Id;
        return !_recovered.Contains(id) && leader.Replica.Raft.Configuration.Find(id) is not null
            && !cluster.IsRefused(server, leader);
    }
}
