using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Keeps the log of a repaired cluster growing until each member has caught up and served a read. In an idle cluster,
/// even a follower that needs snapshot after snapshot would catch up. The load then goes on until each group has done
/// its <see cref="RoutineDuties"/>.
/// </summary>
internal sealed class RecoveryUnderLoad(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
{
    public const string Property = "each member recovers under load";

    /// <summary>A follower that gets its entries one by one can receive them this many times as fast.</summary>
    private const int Headroom = 4;

    private const int MostStepsToOvertake = 10;

    private static readonly KvCommand _get = new(KvRequest.Get("k0"), default, new RequestId(1), new RequestId(1));

    private readonly HashSet<NodeId> _recovered = [];

    /// <summary>
    /// A tight server's log is full after each entry. It drops the next one while it saves a snapshot, and the leader
    /// learns of that by its next heartbeat.
    /// </summary>
    private TimeSpan TimeToResend =>
        configuration.Operations is { HasTightServers: true } ? configuration.Raft.HeartbeatInterval : TimeSpan.Zero;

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
        var limit = patience * Headroom / (Headroom - 1);
        var duties = cluster.Groups.Select(group => new RoutineDuties(cluster, group)).ToList();
        RequireCatchUp((configuration.ElectionTimeout / 8) + ((timeOfEntry + TimeToResend) * Headroom), limit);
        // A shorter pause saves heartbeats, and no member lags any more.
        var pause = (configuration.ElectionTimeout / 32) + (timeOfEntry * Headroom);
        RequireDuties(duties, pause, limit + (pause * RoutineDuties.MostEntries));
        AbandonBackup(pause);
    }

    /// <summary>
    /// A client reads the first piece of a snapshot, and leaves. The log grows until the leader must have deleted that
    /// file, which <see cref="KeptSnapshots"/> checks.
    /// </summary>
    private void AbandonBackup(TimeSpan pause)
    {
        var snapshots = configuration.Sizes.FilesBehindReader + (2 * KeptSnapshots.SnapshotsUnderWay);
        var entries = (long)snapshots * configuration.Storage.SnapshotEveryEntries;
        if (entries > RoutineDuties.MostEntries
            || cluster.Leaders.FirstOrDefault() is not { Server: { } leader } machine
            || leader.Replica.Raft.Snapshot == SnapshotId.None)
            return;
        machine.Host.Post(() => leader.Replica.Background.Run(_ => leader.Replica.Backups.ReadAsync(new(default, 0))));
        for (; entries > 0 && world.Failure is null && machine.Server == leader; entries--)
        {
            Read(leader, ReadConsistency.Log);
            world.RunFor(pause);
        }
    }

    private void RequireDuties(List<RoutineDuties> open, TimeSpan pause, TimeSpan limit)
    {
        var end = world.Now + limit;
        // A leader may keep its log for a member that it cannot serve.
        while (world.Failure is null && !cluster.HasRefusedMember())
        {
            open.RemoveAll(duties => duties.FindOpen() is null);
            if (open.Count == 0)
                return;
            if (world.Now >= end)
                world.Fail(RoutineDuties.Property, $"after {Seconds.Duration(limit)} of load, {open[0].FindOpen()}");
            foreach (var leader in open.Select(duties => duties.Leader).OfType<KvServer>())
                Read(leader, ReadConsistency.Log);
            world.RunFor(pause);
        }
    }

    private void RequireCatchUp(TimeSpan pause, TimeSpan limit)
    {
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
            Read(leader.Server!, ReadConsistency.Log);
        world.RunFor(pause);
        foreach (var machine in cluster.Machines)
        {
            if (machine.Server?.Replica.Applied >= committed && !_recovered.Contains(machine.Member.Id))
                Read(machine.Server!, ReadConsistency.ReadIndex);
        }
    }

    private void Read(KvServer server, ReadConsistency consistency)
    {
        var machine = cluster.MachineOf(server);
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
