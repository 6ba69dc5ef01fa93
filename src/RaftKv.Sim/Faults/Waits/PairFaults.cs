using System.Text.Json;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets an interruption meet a wait of a server. Most interruptions take far longer than a wait does, so this fault
/// holds the wait open until the interruption has reached the server.
/// </summary>
internal sealed class PairFaults : InterruptingFaults
{
    /// <summary>The longest hold, in election time-outs. After it, most callers have given up.</summary>
    private const int LongestHold = 3;

    private readonly Causes _causes;
    private readonly IDecisions _aim;
    private readonly int[] _counts = new int[Enum.GetValues<WaitKind>().Length];
    private readonly HashSet<(Machine, WaitKind)> _held = [];
    private Target? _target;

    public PairFaults(
        SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload clients, Causes causes)
        : base(world, cluster, configuration, clients, Lanes.Cluster.PairFaults)
    {
        _causes = causes;
        _aim = world.Decisions.Stream(Lanes.Cluster.PairAims);
        if (configuration.ClusterFaults.AimsAtPairs)
            cluster.Waits.Start();
    }

    private TimeSpan RoundTrip => (Configuration.Faults.Latency * 2) + Configuration.Faults.FlushLatency;

    public override void Start()
    {
        if (!Configuration.ClusterFaults.AimsAtPairs)
            return;
        Cluster.Waits.WaitBegan += Aim;
        World.Scheduler.CallbackEnded += _ => EndTurn();
    }

    private void Aim(Machine machine, KvServer server, WaitKind wait)
    {
        if (IsStopped || _held.Contains((machine, wait)))
            return;
        var odds = PairChoices.OddsOf(wait);
        var isRarer = _target is null || odds < PairChoices.OddsOf(_target.Wait);
        if (isRarer && _aim.Choose("aim", ++_counts[(int)wait] * odds) == 0)
            _target = new Target(machine, server, wait);
    }

    private void EndTurn()
    {
        var target = _target;
        _target = null;
        // An operator may also run the nodes of another cluster.
        if (target is { IsAlive: true } && Cluster.Groups.Any(group => group.Has(target.Server)))
            Begin(() => Strike(target));
    }

    private void Strike(Target target)
    {
        var interruption = Draw(target);
        var release = Hold(target, interruption);
        var isOver = false;
        Action<KvServer, InterruptionKind> onInterruption = null!;
        var goOn = InThisIncident(() => Later(Choose.Exponential("aftermath", RoundTrip * 2), GoOn));
        onInterruption = (server, arrived) =>
        {
            if (server != target.Server || arrived != interruption)
                return;
            Cluster.Waits.Interrupted -= onInterruption;
            goOn();
        };
        _held.Add((target.Machine, target.Wait));
        EvenLater(Timeout * LongestHold, End);
        Interrupt();

        void Interrupt()
        {
            Cluster.Waits.Interrupted += onInterruption;
            Cause(target, interruption);
        }

        // A wait that is still held may meet a further interruption.
        void GoOn()
        {
            if (isOver || release is null || !target.IsAlive || Swarm.Often(Choose, "ends"))
            {
                End();
                return;
            }

            interruption = Draw(target);
            Interrupt();
        }

        void End()
        {
            if (isOver)
                return;
            isOver = true;
            Cluster.Waits.Interrupted -= onInterruption;
            _held.Remove((target.Machine, target.Wait));
            release?.Invoke();
        }
    }

    private InterruptionKind Draw(Target target)
    {
        var choices = Enum.GetValues<InterruptionKind>()
            .Where(kind => IsPossible(target, kind) && !PairChoices.Blocks(target.Wait, kind))
            .Select(kind => (PairChoices.WeightOf(kind), kind));
        return Swarm.Weighted(Choose, "interruption", [.. choices]);
    }

    /// <summary>A seed gets only the classes of faults in its settings, because its checks rely on those.</summary>
    private bool IsPossible(Target target, InterruptionKind interruption)
    {
        var isFirstGroup = target.Server.Group == GroupId.First;
        return interruption switch
        {
            InterruptionKind.Members => isFirstGroup && Configuration.ClusterFaults.MembershipEvery > TimeSpan.Zero,
            InterruptionKind.Snapshot => Overtaking.IsPossible(target.Server.Replica.Raft),
            InterruptionKind.Compaction => isFirstGroup && Clients.CanCompact,
            InterruptionKind.Permissions => isFirstGroup && Clients.CanChangePermissions,
            InterruptionKind.Upgrade => _causes.Upgrades.CanFinishWithout(target.Machine),
            InterruptionKind.FullDisk => Configuration.Faults.DiskErrorEvery > TimeSpan.Zero,
            InterruptionKind.FullMemory => Configuration.ClusterFaults.FullHeapEvery > TimeSpan.Zero,
            _ => true,
        };
    }

    /// <summary>Keeps a wait from ending.</summary>
    /// <returns>Lets it end; null if it ends by itself.</returns>
    private Action? Hold(Target target, InterruptionKind interruption)
    {
        if (PairChoices.ShareOf(target.Wait, target.Server.Turns) is { } share)
            return _causes.Stalls.Stall(target.Machine, share);
        if (target.Wait == WaitKind.SnapshotRestore)
        {
            var delay = new TaskCompletionSource();
            target.Server.Replica.HoldRestores(() => delay.Task);
            return delay.SetResult;
        }

        if (target.Wait == WaitKind.ClassWorker)
        {
            var delay = new TaskCompletionSource();
            target.Machine.Hooks.WorkerDelays.Add(delay.Task);
            return delay.SetResult;
        }

        var needsDisk = interruption is InterruptionKind.Snapshot or InterruptionKind.FullDisk;
        if (PairChoices.NeedsDisk(target.Wait) && !needsDisk && Configuration.Faults.DiskHangEvery > TimeSpan.Zero)
        {
            var disk = target.Host.DiskFaults;
            var end = World.Now + Choose.Between("hang", TimeSpan.Zero, Timeout);
            disk.HangsUntilTicks = Math.Max(disk.HangsUntilTicks, end.Ticks);
        }

        return null;
    }

    private void Cause(Target target, InterruptionKind interruption)
    {
        var host = target.Host;
        var length = Choose.Between("length", Timeout / 10, Timeout * 2);
        Tell(host, target.Awaited, TextOf(interruption));
        switch (interruption)
        {
            case InterruptionKind.PowerLoss:
                CutPower(host, length);
                break;
            case InterruptionKind.LostCaller:
                LoseCallers(host);
                break;
            case InterruptionKind.Deposal:
                Depose(target, length);
                break;
            case InterruptionKind.Members:
                _causes.Membership.Change(Choose, target.Server.Replica.Raft.Id);
                Prolong(host, Cluster.Leader(Choose)?.Host);
                break;
            case InterruptionKind.Snapshot:
                Overtake(new Overtaking(Cluster, target.Machine, target.Server), World.Now + (Timeout * LongestHold));
                break;
            case InterruptionKind.Compaction:
                Clients.Compact(Choose);
                break;
            case InterruptionKind.Permissions:
                Clients.ChangePermissions();
                break;
            case InterruptionKind.Upgrade:
                _causes.Upgrades.Finish(downtime: RoundTrip);
                break;
            case InterruptionKind.FullDisk:
                FillDisk(target, length);
                break;
            case InterruptionKind.FullMemory:
                _causes.Heap.FillAtOnce(target.Machine, length, fillsAccount: Swarm.Often(Choose, "account"));
                break;
        }
    }

    private static string TextOf(InterruptionKind interruption) => interruption switch
    {
        InterruptionKind.PowerLoss => "its power fails",
        InterruptionKind.LostCaller => "its callers leave",
        InterruptionKind.Deposal => "the leader is deposed",
        InterruptionKind.Members => "the members change",
        InterruptionKind.Snapshot => "a snapshot overtakes it",
        InterruptionKind.Compaction => "a client compacts",
        InterruptionKind.Permissions => "the permissions change",
        InterruptionKind.Upgrade => "the last servers are upgraded",
        InterruptionKind.FullDisk => "its disk is full",
        _ => "its memory is full",
    };

    private void Depose(Target target, TimeSpan length)
    {
        var leaders = Cluster.Machines.Index()
            .SelectMany(each => Cluster.ServersOn(each.Index), (each, server) => (each.Item.Host, Server: server))
            .Where(each => each.Server.Group == target.Server.Group && each.Server.Replica.Raft.Role == Role.Leader);
        foreach (var (host, server) in leaders.ToArray())
        {
            if (Choose.Choose("cut off", 3) == 0)
            {
                CutOff(host, length);
                continue;
            }

            host.Post(() => _ = server.Replica.TransferAsync());
            Prolong(target.Host, host);
        }
    }

    private void Overtake(Overtaking overtaking, TimeSpan deadline)
    {
        if (World.Now < deadline && overtaking.Step())
            Later(RoundTrip + (Timeout / 20), () => Overtake(overtaking, deadline));
        else
            overtaking.End();
    }

    /// <summary>
    /// Fills the disk, and asks the server to defragment, as its operator would. The disk may also fill up only after
    /// the server has found enough room for that.
    /// </summary>
    private void FillDisk(Target target, TimeSpan length)
    {
        var volume = target.Machine.Disk.Volume;
        var isLate = target.Wait != WaitKind.DiskReclaim && Swarm.Often(Choose, "fills later");
        if (isLate)
            target.Machine.Size.Measured += FillAtSnapshot;
        else
            Fill();
        target.Host.Post(() => _ = target.Server.Disk.ReclaimAsync());
        EvenLater(length, () =>
        {
            target.Machine.Size.Measured -= FillAtSnapshot;
            volume.Faults.CapacityBytes = long.MaxValue;
        });

        void Fill() => volume.Faults.CapacityBytes = volume.UsedBytes;

        // The node must have seen room for its snapshot, or it would not write at all.
        void FillAtSnapshot()
        {
            if (target.Server.Replica.Snapshots.State is SaveState.Measuring or SaveState.Optional && !IsStopped)
                Fill();
        }
    }

    /// <summary>The other faults that carry out some of the interruptions.</summary>
    internal sealed record Causes(
        TurnStalls Stalls, MembershipFaults Membership, Upgrades Upgrades, FullHeapFaults Heap);

    private sealed record Target(Machine Machine, KvServer Server, WaitKind Wait)
    {
        public SimNode Host => Machine.Host;

        public bool IsAlive => !Server.Replica.IsStopped && !Server.Node.Loop.IsStopped;

        public string Awaited => $"its {JsonNamingPolicy.KebabCaseLower.ConvertName($"{Wait}").Replace('-', ' ')}";
    }
}
