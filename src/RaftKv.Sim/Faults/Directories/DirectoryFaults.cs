using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Lets each start of a member draw its directory: that of its last start, an empty one, or its own again. Some members
/// also lose their volumes together, while connections open only one way. When the faults end, the volumes are back.
/// </summary>
internal sealed class DirectoryFaults : RepeatingFaults
{
    private readonly SimCluster _cluster;
    private readonly SeedConfiguration _configuration;
    private readonly DirectorySettings _settings;
    private readonly List<MemberDirectories> _members = [];

    /// <summary>The members whose next start has its directory already.</summary>
    private readonly HashSet<MemberDirectories> _decided = [];

    private DirectoryFaults(
        SimWorld world, SimCluster cluster, SeedConfiguration configuration, DirectorySettings settings)
        : base(world, settings.LossEvery, Lanes.Cluster.DiskLoss)
    {
        _cluster = cluster;
        _configuration = configuration;
        _settings = settings;
        foreach (var founder in cluster.Machines)
            Add(founder);
        cluster.MachineAdded += Add;
    }

    private TimeSpan Timeout => _configuration.ElectionTimeout;

    /// <summary>These faults, and the growth that they need; none if the seed does not ask for them.</summary>
    public static FaultInjector[] Of(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    {
        if (configuration.Directories is not { } settings)
            return [];
        return
        [
            new DirectoryFaults(world, cluster, configuration, settings),
            new ClusterGrowth(world, cluster, configuration, settings),
        ];
    }

    public override void Stop()
    {
        base.Stop();
        foreach (var member in _members)
        {
            member.Machine.OpenDelay = TimeSpan.Zero;
            ReturnVolume(member);
            // A later election or snapshot would hide a leader that cannot fill it again.
            if (!NeedsVolume(member))
                Begin(() => Restart(member, member.UseEmpty));
        }
    }

    protected override void Strike()
    {
        var victims = DrawVictims();
        Machine[] others = [.. _members.Except(victims).Select(member => member.Machine)];
        var cannotDial = Choose.Choose("cannot dial", 3) > 0;
        // The victims are dialled by nobody, by the founders, or by everybody.
        var lastDialler = Swarm.Pick(
            Choose, "diallers", 0, 0, _configuration.Nodes, _configuration.Nodes, int.MaxValue);
        var outage = Choose.Between("outage", Timeout * 2, Timeout * 6);
        foreach (var victim in victims)
        {
            foreach (var other in others)
            {
                if (cannotDial)
                    RefuseConnections(victim.Machine, other, outage);
                if (other.Id > lastDialler)
                    RefuseConnections(other, victim.Machine, outage);
            }

            Restart(victim, victim.UseEmpty);
            Later(outage + Choose.Between("without volume", TimeSpan.Zero, Timeout * 5), () => ReturnVolume(victim));
        }

        if (!cannotDial && Choose.Choose("slow starts", 3) == 0)
            Array.ForEach(others, other => RestartSlowly(other, outage));
    }

    private MemberDirectories[] DrawVictims()
    {
        var spared = Choose.Choose("spares the leader", 4) > 0 ? _cluster.Leader(Choose) : null;
        var founders = _members.Take(_configuration.Nodes)
            .OrderBy(member => member.Machine == spared).ThenBy(_ => Choose.Bits("order"));
        return Choose.Choose("victims", 5) switch
        {
            0 => [_members[Choose.Choose("victim", _members.Count)]],
            1 => [_members[^1]],
            2 => [.. _members.Where(_ => Swarm.Often(Choose, "victim"))],
            _ => [.. founders.Take((_configuration.Nodes / 2) + 1)],
        };
    }

    private void Add(Machine machine)
    {
        var member = new MemberDirectories(World, _cluster, machine);
        _members.Add(member);
        machine.Starting += () =>
        {
            if (!_decided.Remove(member) && !IsStopped)
                Begin(() => DrawDirectory(member));
        };
        new SupervisedMember(World, _cluster, _configuration, member, _members).Install();
    }

    private void DrawDirectory(MemberDirectories member)
    {
        if (Choose.Choose("empty", 100) >= 100 - _settings.EmptyStartPercent)
            member.UseEmpty();
        else if (Swarm.Often(Choose, "own"))
            member.UseOwn();
    }

    /// <summary>Only a lasting learner of <c>serve</c> catches up without its volume.</summary>
    private bool NeedsVolume(MemberDirectories member) =>
        _settings is not { KeepsLearner: true, Command: StartCommand.Serve, Joiners: > 0 }
        || member.Machine.Id < _configuration.Nodes + _settings.Joiners;

    private void ReturnVolume(MemberDirectories member)
    {
        if (member.IsWithoutOwn && NeedsVolume(member))
            Restart(member, member.UseOwn);
    }

    private void Restart(MemberDirectories member, Action changeDirectory)
    {
        member.Machine.Host.Crash(isPowerLoss: Choose.Choose("power loss", 4) == 3);
        changeDirectory();
        _decided.Add(member);
        member.Machine.Host.Start();
    }

    private void RestartSlowly(Machine machine, TimeSpan duration)
    {
        machine.Host.Crash(isPowerLoss: false);
        machine.OpenDelay = duration / 3;
        machine.Host.Start();
        Later(duration, () => machine.OpenDelay = TimeSpan.Zero);
    }

    private void RefuseConnections(Machine dialler, Machine receiver, TimeSpan duration)
    {
        var link = World.Network.Link(dialler.Host.Index, receiver.Host.Index);
        link.Refuses = true;
        World.Scheduler.Record(
            null, TraceKind.Fault, dialler.Id, receiver.Id,
            $"{dialler.Host} cannot dial {receiver.Host} for {Seconds.Duration(duration)}");
        Later(duration, () => link.Refuses = false);
    }
}
