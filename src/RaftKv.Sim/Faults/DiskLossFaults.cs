using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Damages the log of one server, or destroys its disk, once. A server with a damaged log repairs itself. A server with
/// an empty disk must refuse to start. Then it is started as a new server under its old id, and must not vote. An
/// administrator replaces it with a new server, and retries each step until it succeeds.
/// </summary>
internal sealed class DiskLossFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : FaultInjector(world, Lanes.Cluster.DiskLoss)
{
    /// <summary>Flips a bit in the log of a node that has run, and starts the node again.</summary>
    public static void DamageLog(SimWorld world, SimCluster cluster, Machine victim, IDecisions choose)
    {
        CutPower(victim, choose);
        string[] segments = [.. victim.Files.Names.Where(name => name.StartsWith("wal-", StringComparison.Ordinal))];
        var segment = segments[choose.Choose("segment", segments.Length)];
        var used = victim.Files.Read(segment).AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        var offset = choose.Choose("offset", used);
        victim.Disk.Volume.Files[segment].FlipBit(offset, choose.Choose("bit", 8));
        cluster.Current.NoteDamage(victim);
        world.Scheduler.Record(
            null, TraceKind.Fault, victim.Id, offset, $"{victim.Host}: a bit at offset {offset} of {segment} flips");
        victim.Host.Start();
    }

    public override void Start()
    {
        if (configuration.ClusterFaults.DiskLossAfter > TimeSpan.Zero)
            Later(Choose.Exponential("disk loss", configuration.ClusterFaults.DiskLossAfter), () => Begin(Strike));
    }

    /// <summary>Also a process that has ended leaves unflushed sectors. Their later loss would undo a damage.</summary>
    private static void CutPower(Machine victim, IDecisions choose)
    {
        if (victim.Host.IsRunning)
            victim.Host.Crash(isPowerLoss: true);
        else
            victim.Disk.Volume.LosePower(choose);
    }

    private void Strike()
    {
        var victim = cluster.Machines[Choose.Choose("victim", configuration.Nodes)];
        var hasData = victim.FirstStart == FirstStart.Refused;
        if (!hasData || HasLateFounderBeside(victim))
            Later(configuration.ClusterFaults.DiskLossAfter, Strike);
        else if (!configuration.ClusterFaults.DamagesLog)
            Wipe(victim);
        else
            Damage(victim);
    }

    /// <summary>Such a founder waits for a leader, so the loss of another one could leave no majority.</summary>
    private bool HasLateFounderBeside(Machine victim) =>
        cluster.Checks.LedTerms > 0 && cluster.Machines.Take(configuration.Nodes)
            .Any(other => other != victim && !other.Files.Names.Contains(IncarnationFile.Name));

    private void Damage(Machine victim)
    {
        victim.Refused += refusal => RequireRemoval(victim, refusal);
        if (!configuration.MisplacesWrites || !TryMisplaceWrite(victim))
            DamageLog(World, cluster, victim, Choose);
    }

    /// <summary>Only a removed server is refused a repair. It tries again until its removal is committed.</summary>
    private void RequireRemoval(Machine victim, IOException refusal)
    {
        if (refusal.InnerException is not ClerkRefusedException)
            throw refusal;
        if (LacksVictim(cluster.Current.Groups[0].Members))
            EvenLater(TimeSpan.Zero, victim.Stop);
        else if (cluster.Machines.Any(machine => LacksVictim(machine.Server?.Replica.Raft.Configuration)))
            victim.Exit(refusal.Message);
        else
            throw refusal;

        bool LacksVictim(Configuration? members) =>
            members is { Members.Count: > 0 } && members.Find(victim.Member.Id) is null;
    }

    /// <summary>Stops a node, and starts it again if one of its files has changed.</summary>
    private bool TryMisplaceWrite(Machine victim)
    {
        CutPower(victim, Choose);
        var file = Swarm.Pick<string>(Choose, "file", victim.Files.DataNames);
        if (MisplacedWrite.Strike(victim.Files, file, Choose) is not { } damage)
            return false;
        cluster.Current.NoteDamage(victim);
        World.Scheduler.Record(null, TraceKind.Fault, victim.Id, 0, $"{victim.Host}: {damage}");
        victim.Host.Start();
        return true;
    }

    private void Wipe(Machine victim)
    {
        victim.Host.Crash(isPowerLoss: true);
        victim.Disk.Volume.Wipe();
        cluster.Current.Forget(victim);
        World.Scheduler.Record(null, TraceKind.Fault, victim.Id, 0, $"{victim.Host} has lost its disk");
        victim.Serving += (_, _) =>
        {
            if (!victim.FirstStart.IsAllowed)
                throw new InvariantViolationException("an empty disk is refused", $"{victim.Host} starts without data");
        };
        victim.Refused += StartAsNew;
        if (configuration.ClusterFaults.LosesLeaderWithDisk)
            victim.Serving += (_, _) => Later(TimeSpan.Zero, RestartLeader);
        victim.Host.Start();
        Replace(victim.Member.Id, cluster.AddServer());

        void StartAsNew(IOException refusal)
        {
            if (refusal is not MissingStorageException)
                throw refusal;
            // The refusal is correct. Now start the server as if it were new, as a careless operator would.
            victim.Refused -= StartAsNew;
            victim.FirstStart = FirstStart.Joins;
            victim.Exit(refusal.Message, configuration.ClusterFaults.LosesLeaderWithDisk ? TimeSpan.Zero : null);
        }
    }

    /// <summary>Causes an election, in which the server without data gets asked for its vote.</summary>
    private void RestartLeader()
    {
        if (cluster.Leader(Choose) is not { Host: var host })
            return;
        host.Crash(isPowerLoss: false);
        host.Start();
    }

    /// <summary>Takes the next step, also after the faults have ended, because this is a repair.</summary>
    private void Replace(NodeId lost, Member? successor)
    {
        if (cluster.Leader(Choose) is { Server.Replica.Raft: var raft } leader)
        {
            if (NextStep(raft, lost, successor) is { } change)
                cluster.ChangeMembership(leader, [change]);
            else if (raft.ConfigurationIndex <= raft.CommitIndex)
                return;
        }

        EvenLater(configuration.ElectionTimeout * 2, () => Replace(lost, successor));
    }

    private static MemberChange? NextStep(Raft raft, NodeId lost, Member? successor)
    {
        // Other changes of the members may have used up the hosts, or the successor's id.
        if (successor is { } added && added.Id > raft.Configuration.HighestId)
            return new(MemberChangeKind.AddLearner, added.Id, added.Address);
        if (raft.Configuration.Find(successor?.Id ?? NodeId.None) is { Role: MemberRole.Learner } learner)
            return new(MemberChangeKind.Promote, learner.Id);
        return raft.Configuration.Find(lost) is null ? null : new(MemberChangeKind.Remove, lost);
    }
}
