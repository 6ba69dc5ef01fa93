using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Restarts a follower and the leader of a large store in order, while a client writes. Each misses more than the log
/// keeps in memory, but far less than the store. So it must catch up without a snapshot, however long it was away.
/// </summary>
internal sealed class RollingRestartCheck(SimWorld world, SimCluster cluster, LargeStore store)
{
    public const string Property = "a member that restarts gets only what it has missed";

    private const int MissedWrites = LargeStore.Values / 3;

    /// <summary>Longer than a leader waits for a silent reader of its snapshot.</summary>
    private const int TimeoutsOfSlowStart = 32;

    private bool _expectsHandOver;
    private bool _hasUnplannedLeader;

    /// <summary>The position up to which the newest leader had compacted its log before its election.</summary>
    private LogIndex _baseOfSuccessor;

    public void Run()
    {
        store.RestartWithSmallLog();
        store.StartWriter(store.Members);
        store.Write(LargeStore.Values);
        store.Group.Checks.Elected += _ => OnElected(store.Leader?.Replica.Raft);
        var leaderIsFirst = world.Choose.Choose("leader first", 2) == 1;
        RestartOne(isLeader: leaderIsFirst);
        RestartOne(isLeader: !leaderIsFirst);
        store.RequireNoSpill();
    }

    private void OnElected(Raft? leader)
    {
        // The balance of shards hands over, too. Its successor knows nothing about a member that has stopped.
        _hasUnplannedLeader |= !_expectsHandOver || leader?.IsTransfer != true;
        _expectsHandOver = false;
        _baseOfSuccessor = leader?.Log.BaseIndex ?? LogIndex.Zero;
    }

    private void RestartOne(bool isLeader)
    {
        world.Await("the end of the last step", () => cluster.IsSettled() && store.Members.Any(store.CanSpare));
        var machine = isLeader
            ? cluster.MachineOf(store.Leader!)
            : Swarm.Pick(world.Choose, "follower", [.. store.Members.Where(store.CanSpare)]);
        if (!Overtaking.IsPossible(store.ServerOn(machine)!.Replica.Raft))
            return;
        _hasUnplannedLeader = false;
        _expectsHandOver = isLeader;
        _baseOfSuccessor = LogIndex.Zero;
        Stop(machine);
        store.Write(MissedWrites / 2);
        if (world.Choose.Choose("slow start", 4) == 1)
            world.Sleep(store.ElectionTimeout * TimeoutsOfSlowStart);
        store.Write(MissedWrites / 2);
        RequireCatchUp(machine);
    }

    private void Stop(Machine machine)
    {
        Task? stopping = null;
        machine.Host.Post(() =>
        {
            machine.Services?.Dispose();
            stopping = machine.Node!.StopAsync();
        });
        world.Await($"the stop of {machine.Address}", () => stopping is { IsCompleted: true });
        machine.Host.Crash(isPowerLoss: false);
    }

    private void RequireCatchUp(Machine machine)
    {
        // An earlier fault may still have owed the machine a start.
        machine.Host.StartIfDown();
        world.Await($"the start of {machine.Address}", () => store.ServerOn(machine) is not null);
        var replica = store.ServerOn(machine)!.Replica;
        var isBehindLog = replica.Raft.LastIndex < store.Leader?.Replica.Raft.Log.BaseIndex;
        // A leader that stops loses what its disk has not flushed. No follower keeps entries for its leader.
        var hasLostCompacted = replica.Raft.LastIndex < _baseOfSuccessor;
        var hasRestored = false;
        replica.SnapshotInstalled += () => hasRestored = true;
        for (var goal = store.Group.Checks.LastCommitted; replica.Applied < goal; world.Sleep(store.Pause))
        {
            if (store.Writes > LargeStore.MostWrites)
                world.Fail(Property, $"{replica.Raft.Id} does not catch up; {cluster.DescribeFollowers()}");
            store.Write();
        }

        // A spill gives way on a small disk.
        var mayRestore = _hasUnplannedLeader || hasLostCompacted || store.Members.Any(member => member.Size.IsLimited);
        if (hasRestored && !mayRestore)
            world.Fail(Property, $"{replica.Raft.Id} has needed a snapshot after it had missed {MissedWrites} writes");
        if (isBehindLog && !hasRestored)
            cluster.Situations.Reach(Situation.RestartWithoutSnapshot);
    }
}
