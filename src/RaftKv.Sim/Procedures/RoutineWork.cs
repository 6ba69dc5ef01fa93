using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Wire;

// A procedure. After each of its steps, it yields the condition for the next one.
using Steps = System.Collections.Generic.IEnumerable<System.Func<bool>>;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// An operator who follows the manual: backups, compactions, rolling upgrades, new versions of a class, and changes of
/// members. None of that is a fault, so the steady client must be served meanwhile.
/// </summary>
internal sealed class RoutineWork(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload clients, MinorityFaults faults,
    AvailabilityCheck steady)
    : RepeatingFaults(world, configuration.ElectionTimeout * 2, Lanes.Cluster.RoutineWork)
{
    private readonly SimNode _backupHost = world.AddNode("backups", _ => { });
    private bool _isSaving;
    private bool _hasProcedure;
    private Machine? _away;

    /// <summary>The voters that no fault hits, without the one that the operator takes away.</summary>
    private List<Machine> HealthyVoters =>
    [
        .. cluster.Machines.Except(faults.Victims)
            .Where(machine => machine != _away && (Members?.IsVoter(machine.Member.Id) ?? true)),
    ];

    private Configuration? Members => cluster.Current.Groups[0].Members;

    private AvailabilitySettings Settings => configuration.Availability!;

    public override void Stop()
    {
        base.Stop();
        _backupHost.Crash(isPowerLoss: false);
        // The node may be stopping. The repair starts it again.
        _away?.Host.Crash(isPowerLoss: false);
    }

    protected override void Strike()
    {
        var mayTakeVoter = Settings.HasSpareVoter && !_hasProcedure && !steady.IsWaiting && Members is not null
            && HealthyVoters.Count - 1 > Members.Voters.Count / 2;
        switch (Choose.Choose("work", 6))
        {
            case 0 when !_isSaving:
                BeginBackup();
                break;
            case 1 when clients.CanCompact:
                clients.Compact(Choose);
                break;
            case 2 when mayTakeVoter && Settings.ReplacesMembers:
                Continue(ReplaceVoter().GetEnumerator());
                break;
            case 3 or 4 when mayTakeVoter:
                Continue(UpgradeAll().GetEnumerator());
                break;
        }
    }

    private void Continue(IEnumerator<Func<bool>> steps)
    {
        _hasProcedure = steps.MoveNext();
        if (_hasProcedure)
            Await(steps);
    }

    private void Await(IEnumerator<Func<bool>> steps) => Later(configuration.ElectionTimeout / 2, () =>
    {
        if (steps.Current())
            Continue(steps);
        else
            Await(steps);
    });

    private void BeginBackup()
    {
        Say("saves a backup");
        _isSaving = true;
        _backupHost.StartIfDown();
        _backupHost.Post(() => Save(_backupHost.Platform!));
    }

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private async void Save(NodePlatform platform)
    {
        var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = cluster.Addresses };
        await using var clerk = new Clerk(platform, options with { IsInMember = true });
        try
        {
            await StoreBackup.SaveAsync(clerk, platform.Disk, "backup");
            cluster.Situations.Reach(Situation.BackupBesideSteadyClient);
        }
        catch (ClerkException failure)
        {
            // The operator's seeds judge backups. Here, only their effect on the other clients counts.
            Say($"gets no backup: {failure.Message}");
        }

        _isSaving = false;
    }

    /// <summary>Restarts one member after the other, with the newest release and the class's next version.</summary>
    private Steps UpgradeAll()
    {
        Say("begins a rolling upgrade");
        (clients as ClassWorkload)?.Servers.DeployIfSettled();
        foreach (var machine in cluster.Machines.Where(each => Members!.Find(each.Member.Id) is not null).ToList())
        {
            var host = machine.Host;
            var generation = host.Generation;
            var isHealthy = HealthyVoters.Contains(machine);
            _away = machine;
            var stopping = Task.CompletedTask;
            if (isHealthy && machine.Node is { } node)
            {
                host.Post(() => stopping = node.StopAsync());
                yield return () => stopping.IsCompleted || host.Generation != generation;
            }

            Say($"restarts {host}");
            machine.Protocol = ProtocolVersions.Supported.Newest;
            host.Crash(isPowerLoss: false);
            host.Start();
            if (isHealthy)
                yield return HasCaughtUp(machine);
            _away = null;
        }

        cluster.Situations.Reach(Situation.UpgradeBesideSteadyClient);
    }

    private Steps ReplaceVoter()
    {
        var old = Swarm.Pick(Choose, "old voter", [.. HealthyVoters]);
        // Clients know only the first servers, so most of those stay.
        if (cluster.Machines.Take(configuration.Nodes).Any(each => Members!.Find(each.Member.Id) is null)
            || cluster.AddServer() is not { } added)
            yield break;
        Say($"replaces {old.Host} with {added.Address}");
        var successor = cluster.Machines[^1];
        var oldId = old.Member.Id;
        yield return Ask(new(MemberChangeKind.AddLearner, added.Id, added.Address), MemberRole.Learner);
        yield return HasCaughtUp(successor);
        yield return Ask(new(MemberChangeKind.Promote, added.Id), MemberRole.Voter);
        _away = old;
        yield return Ask(new(MemberChangeKind.Remove, oldId), role: null);
        _away = null;
        cluster.Situations.Reach(Situation.ReplacementBesideSteadyClient);
    }

    /// <summary>Returns a condition that repeats a request until the member has its new role.</summary>
    private Func<bool> Ask(MemberChange change, MemberRole? role) => () =>
    {
        if (Members!.Find(change.Id)?.Role == role)
            return true;
        if (cluster.Leader(Choose) is { } leader)
            cluster.ChangeMembership(leader, [change]);
        return false;
    };

    /// <summary>Returns the condition that the cluster serves, and that a node has what is applied now.</summary>
    private Func<bool> HasCaughtUp(Machine machine)
    {
        var applied = cluster.Current.Groups.ToDictionary(group => group.Id, group => group.Applied);
        return () => !steady.IsWaiting && machine.Node is not null && KnownCluster.ServersOf(machine).All(IsReady);

        bool IsReady(KvServer server) =>
            server.Replica.Raft.Leader != NodeId.None && server.Replica.Applied >= applied[server.Group]
            && (server.Class is null || !server.StateMachine.State.Class.Object.Worker.IsBusy);
    }

    private void Say(string text) => World.Scheduler.Remark(null, TraceKind.Membership, $"the operator {text}");
}
