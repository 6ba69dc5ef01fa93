using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.FixedDiskSettings;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// Lets another program fill the disks of a calm cluster, and free them again. Meanwhile, each write gets an answer.
/// Afterwards the cluster is healthy, takes writes without an operator, and has its history.
/// </summary>
internal sealed class PassingShortage(
    SimWorld world, SimCluster cluster, FillingClient client, SeedConfiguration configuration)
{
    public const string Property = "a passing shortage leaves no trace";

    /// <summary>No disk of a seed is too small for so many keys.</summary>
    private const int StoredKeys = Keys / 3;

    /// <summary>So many overwrites stay within the limit of the history.</summary>
    private const int Overwrites = 6;

    /// <summary>The election timeouts within which all nodes have measured their disks, and told each other.</summary>
    private const int TimeoutsToNotice = 3;

    /// <summary>The election timeouts within which a write gets its answer, and in which health follows.</summary>
    private const int TimeoutsToAnswer = 15;

    private readonly ShortageSettings _settings = configuration.FixedDisks!.Shortage!;
    private bool _hasPassed;

    private TimeSpan Timeout => configuration.ElectionTimeout;

    private bool IsLong => _settings.Timeouts > TimeoutsToAnswer;

    private bool SparesMajority => _settings.FillsOneDisk && !_settings.HasVoterDown && configuration.Nodes > 1;

    /// <summary>The oldest revision of each group, on the member that has compacted the most.</summary>
    private long[] OldestRevisions =>
        [.. cluster.Groups.Select(group => cluster.ServersOf(group).Max(each => each.StateMachine.OldestRevision))];

    public void Run()
    {
        for (var write = 0; write < StoredKeys + Overwrites; write++)
            Require(client.Put(write % StoredKeys) is null, "a write is refused before the shortage");
        world.Sleep(TimeoutsToAnswer * Timeout);
        var oldest = OldestRevisions;

        var full = Fill();
        var hasWritten = _settings.HasWriter && Write(full);
        if (IsLong && !_settings.HasWriter)
        {
            world.Sleep(TimeoutsToAnswer * Timeout);
            RequireFailingHealth(full);
        }

        world.Await("the end of the shortage", () => _hasPassed);
        world.Sleep(TimeoutsToAnswer * Timeout);

        foreach (var machine in cluster.Machines)
            Require(ProblemOf(machine) is null, $"after the shortage, {machine.Address} says: {ProblemOf(machine)}");
        // A cut that has let a write through was needed.
        Require(
            (hasWritten && !SparesMajority) || oldest.SequenceEqual(OldestRevisions),
            $"the history began at {string.Join(' ', oldest)}, and now begins at {string.Join(' ', OldestRevisions)}");
        var refusal = client.Put(0);
        Require(refusal is null, $"after the shortage, the store still says: {refusal}");
        cluster.Situations.Reach(Situation.DiskShortagePasses);
    }

    private static string? ProblemOf(Machine machine)
    {
        HealthReport? report = null;
        machine.Post(async server =>
        {
            var probe = new HealthProbe(server.Node.Loop, server.Node.Time) { Health = server.Node.Health };
            report = await probe.HealthPageAsync("");
        });
        return report is null ? "nothing" : report.Results.FirstOrDefault(each => each.Problem is not null).Problem;
    }

    /// <summary>Begins the shortage, and plans its end.</summary>
    /// <returns>The machines with full disks.</returns>
    private Machine[] Fill()
    {
        var down = _settings.HasVoterDown && configuration.Nodes > 1
            ? cluster.Machines.Last(machine => machine.Server!.Replica.Raft.Role != Role.Leader)
            : null;
        down?.Host.Crash(isPowerLoss: false);
        var running = cluster.Machines.Where(machine => machine != down);
        Machine[] full = [.. _settings.FillsOneDisk ? running.Take(1) : running];
        foreach (var machine in full)
            machine.Host.DiskFaults.CapacityBytes = machine.Disk.Volume.UsedBytes + _settings.LeftBytes;
        world.After(_settings.Timeouts * Timeout, () =>
        {
            Array.ForEach(full, machine => machine.Host.DiskFaults.CapacityBytes = long.MaxValue);
            down?.Host.Start();
            _hasPassed = true;
        });
        return full;
    }

    /// <summary>Writes until the shortage has passed.</summary>
    /// <returns>Whether the store has taken a write while it was short of space.</returns>
    private bool Write(Machine[] full)
    {
        // An earlier write could enter the leader's log alone. Then it must wait, because it may still be applied.
        world.Sleep((IsLong ? TimeoutsToNotice : 1) * Timeout);
        var hasWritten = false;
        for (var write = 1; !_hasPassed; write++)
        {
            var began = world.Now;
            var isExcused = false;
            world.After(TimeoutsToAnswer * Timeout, () => isExcused = HaveElectionsFilledLog(full));
            var refusal = client.PutShort(write % 2);
            Require(
                world.Now - began <= TimeoutsToAnswer * Timeout || isExcused,
                $"a write has waited for {Seconds.Duration(world.Now - began)}");
            Require(refusal is null || (IsLong && !SparesMajority), $"a write is refused: {refusal}");
            hasWritten |= refusal is null && !_hasPassed;
            if (write == 1 && refusal is not null)
                RequireServiceOfFullStore(full);
            world.Sleep(2 * Timeout);
        }

        return hasWritten;
    }

    /// <summary>
    /// Without a spare voter, lossy links cause elections. Once these have filled a log, a group can elect nobody who
    /// could refuse a write.
    /// </summary>
    private bool HaveElectionsFilledLog(Machine[] full) =>
        _settings.HasVoterDown && configuration.Faults.Drop != Ratio.Zero
        && full.Any(machine => machine.Server is { Node.Space.Account.IsLogWaiting: true })
        && cluster.Groups.Any(group => cluster.ServersOf(group).All(each => each.Replica.Raft.Role != Role.Leader));

    private void RequireServiceOfFullStore(Machine[] full)
    {
        RequireFailingHealth(full);
        if (_settings.LeftBytes == 0)
            return;
        client.DeleteFrom(StoredKeys - 1, atOnce: false);
        Require(!_hasPassed, "a deletion has waited for the end of the shortage, although the logs had room");
    }

    private void RequireFailingHealth(Machine[] full) => Require(
        SparesMajority || full.Any(machine => ProblemOf(machine) is not null)
        || full.Any(machine => machine.Server!.Node.Files.Account.Balance.SurplusBytes > 0),
        "the store cannot grow, but /health passes");

    private void Require(bool holds, string finding)
    {
        if (!holds || world.Failure is not null)
            throw new InvariantViolationException(Property, $"{finding}. The seed has {configuration.FixedDisks}");
    }
}
