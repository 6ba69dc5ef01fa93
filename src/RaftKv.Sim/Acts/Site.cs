using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Users;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Operator;

/// <summary>The machines of an operator, the cluster that its clients use, and the steps that all acts share.</summary>
internal sealed class Site
{
    private const int MachineCount = 5;

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(30);

    private readonly ScenarioRun _run;
    private readonly Dictionary<ulong, KnownCluster> _clusters = [];
    private readonly Dictionary<Machine, int> _protocols = [];
    private int _lastId = 9;
    private int _directories;

    public Site(ScenarioRun run, SeedConfiguration configuration, OperatorSettings settings)
    {
        (_run, Configuration, World, Protocol) = (run, configuration, run.World, settings.FirstProtocol);
        Machines = [.. Enumerable.Range(1, MachineCount).Select(id => NewMachine($"n{id}", id))];
        (Desk, Vault, Stranger) = (NewMachine("operator", 1), NewMachine("backups", 1), NewMachine("stranger", 9));
        Health = new HealthWatch(this);
        CommandFaults = new CommandFaults(World, settings.CommandFaultPercent);
        Cluster = NewCluster("the first cluster", configuration.Shards);
        Choose = World.Decisions.Stream(Concern.Membership);
    }

    public SimWorld World { get; }

    public SeedConfiguration Configuration { get; }

    /// <summary>The machines for nodes. The general faults hit these.</summary>
    public IReadOnlyList<Machine> Machines { get; }

    /// <summary>The machine for the operator's own client.</summary>
    public Machine Desk { get; }

    /// <summary>The machine with the backups.</summary>
    public Machine Vault { get; }

    /// <summary>A machine for another cluster. No client knows its address.</summary>
    public Machine Stranger { get; }

    public HealthWatch Health { get; }

    public CommandFaults CommandFaults { get; }

    public Situations Situations { get; } = new();

    /// <summary>The cluster that the clients use.</summary>
    public KnownCluster Cluster { get; set; }

    /// <summary>The directories that nodes of earlier clusters have left.</summary>
    public List<(Machine Machine, string Directory, int Id, KnownCluster Cluster)> Retired { get; } = [];

    /// <summary>The machine on which a node of another cluster runs; null: none.</summary>
    public Machine? Lent { get; set; }

    /// <summary>The addresses of the cluster's nodes.</summary>
    public IReadOnlyList<string> Endpoints =>
        [.. Cluster.Nodes.Where(node => node != Lent).Select(node => node.Address)];

    /// <summary>The choices of the present act.</summary>
    public IDecisions Choose { get; set; }

    /// <summary>The present act.</summary>
    public Incident? Act { get; set; }

    /// <summary>The newest protocol version of the machines that have not been upgraded one by one.</summary>
    public int Protocol { get; set; }

    /// <summary>Whether the general faults go on.</summary>
    public bool HasFaults { get; private set; }

    /// <summary>Why the last attempt has failed.</summary>
    public string LastProblem { get; set; } = "";

    public TimeSpan ElectionTimeout => Configuration.ElectionTimeout;

    /// <summary>An id that no node has had.</summary>
    public int NewId() => ++_lastId;

    /// <summary>The name of an empty directory.</summary>
    public string NewDirectory() => $"data{++_directories}";

    public KnownCluster NewCluster(string name, int shards) => new(World, name, shards, _clusters);

    public bool Often(string site) => Swarm.Often(Choose, site);

    public T Pick<T>(IReadOnlyList<T> items) => items[Choose.Choose("pick", items.Count)];

    /// <summary>Draws some of the items, in a drawn order.</summary>
    public T[] Pick<T>(IEnumerable<T> items, int count) => [.. items.OrderBy(_ => Choose.Bits("order")).Take(count)];

    /// <summary>A machine that is not in the cluster; null if there is none.</summary>
    public Machine? Spare() => Machines.Except(Cluster.Nodes).FirstOrDefault();

    /// <summary>Writes what the operator does to the trace.</summary>
    public void Say(string what)
    {
        World.Trace.Incident = Act;
        World.Scheduler.Record(null, TraceKind.Membership, Act?.Number ?? 0, 0, $"the operator {what}");
        World.Trace.Incident = null;
    }

    /// <summary>Installs the newest release on a machine.</summary>
    public void Upgrade(Machine machine) => _protocols[machine] = ProtocolVersions.Supported.Newest;

    /// <summary>Starts the general faults. They end after the seed's duration, or earlier for an act.</summary>
    public void BeginFaults()
    {
        var (faults, moments) = (Configuration.Faults, Configuration.ClusterFaults.AimedAt);
        HasFaults = faults is not { IsCalm: true, Reorder.Numerator: 0 } || moments != Moment.None;
        _run.Inject([.. _run.GeneralFaults(_run.Servers), .. AimedFaults.At(moments, World, _run.Servers, faults)]);
        World.After(Configuration.Faults.Duration, EndFaults);
    }

    /// <summary>Ends the general faults, and waits until the cluster works.</summary>
    public void Stabilize()
    {
        EndFaults();
        Settle();
    }

    /// <summary>Waits until each group has a leader whose members follow it and have its present entries.</summary>
    public void Settle()
    {
        var applied = Cluster.Groups.Select(group => group.Applied).ToArray();
        Insist("the wait for leaders", () => Enumerable.Range(0, applied.Length).All(
            group => (LastProblem = Unsettled(group, applied[group]) ?? "").Length == 0));
    }

    /// <summary>Repeats an attempt until it succeeds.</summary>
    public void Insist(string what, Func<bool> attempt)
    {
        for (var end = World.Now + Waiting.Patience; !attempt(); World.Sleep(_pause))
        {
            if (World.Now > end)
                throw Promise.Progress.Broken($"{what} fails again and again: {LastProblem}");
        }
    }

    /// <summary>Repeats a command of the operator's client until it succeeds.</summary>
    public void Insist(string what, Func<Clerk, Task> command) => Insist(what, () => Ask(command) is null);

    /// <summary>Runs a command of the operator's client once.</summary>
    /// <returns>Its failure; null if it has succeeded.</returns>
    public ClerkException? Ask(Func<Clerk, Task> command)
    {
        try
        {
            Desk.Run(platform => command(NewClerk(platform, Endpoints)));
            return null;
        }
        catch (ClerkException failure)
        {
            LastProblem = failure.Message;
            return failure;
        }
    }

    /// <summary>Repeats a command until the cluster answers, and requires that it rejects the command.</summary>
    public void RequireRejection(string what, Func<Clerk, Task> command) => Insist(what, () =>
        (Ask(command) ?? throw Promise.Refusal.Broken($"the cluster accepts {what}")) is KvRejectedException);

    public Clerk NewClerk(NodePlatform platform, IReadOnlyList<string> endpoints) => new(platform, new ClerkOptions
    {
        ClusterId = SimCluster.ClusterId,
        Endpoints = endpoints,
        AttemptTimeout = ElectionTimeout * 2,
        OperationTimeout = ElectionTimeout * 4,
        MinBackoff = _pause,
        MaxBackoff = ElectionTimeout,
    });

    /// <summary>Lets the next node on a machine start with the usual options, as a part of a cluster.</summary>
    public static void Assign(Machine machine, KnownCluster cluster) => machine.Configure = cluster.Observe;

    /// <summary>Starts a node of the cluster, which must not refuse.</summary>
    public void Serve(Machine machine, bool joins = false)
    {
        Assign(machine, Cluster);
        machine.Serve(Cluster.Shards, joins, Cluster.Nodes);
    }

    /// <summary>Runs a command that a fault may interrupt.</summary>
    /// <returns>Whether it has succeeded.</returns>
    public bool Attempt(Machine machine, int operations, Func<NodePlatform, Task> command)
    {
        var end = CommandFaults.Prepare(machine, operations);
        try
        {
            if (machine.Run(command))
                return true;
            LastProblem = $"{machine.Address} crashes";
        }
        catch (IOException failure) when (InjectedFaultException.HasCaused(failure))
        {
            LastProblem = failure.Message;
        }
        finally
        {
            end();
        }

        Situations.Reach(Situation.CommandInterrupted);
        return false;
    }

    /// <summary>Repeats a command on a stopped machine until no general fault interrupts it.</summary>
    /// <returns>The error that is no fault of the disk; null if there is none.</returns>
    public IOException? Offline(Machine machine, Func<NodePlatform, Task> command)
    {
        IOException? refusal = null;
        Insist($"a command on {machine.Address}", () =>
        {
            try
            {
                return machine.Run(command);
            }
            catch (IOException failure)
            {
                machine.Host.DiskFaults.Repair();
                return (refusal = InjectedFaultException.HasCaused(failure) ? null : failure) is not null;
            }
        });
        return refusal;
    }

    /// <summary>Fills a new directory with <c>init</c> or <c>snapshot restore</c>, and starts the node.</summary>
    public void Create(Machine machine, string what, Func<NodePlatform, Task> command)
    {
        machine.Stop();
        machine.Directory = NewDirectory();
        Assign(machine, Cluster);
        Insist(what, () =>
        {
            var hadFaults = HasFaults;
            var isDone = Attempt(machine, 24 + (8 * Cluster.Shards), command);
            Promise.WholeOrNothing.Require(
                isDone || hadFaults || !CommandFaults.IsDiskFull || machine.Files.Names.Count == 0,
                $"{what} leaves {string.Join(", ", machine.Files.Names)} on the full disk of {machine.Address}");
            var refusal = machine.TryServe(Often("option") ? Cluster.Shards : 0, joins: false, Cluster.Nodes);
            Promise.WholeOrNothing.Require(
                refusal is null ? KnownCluster.ServersOf(machine).Count() == Cluster.Groups.Count
                    : !isDone && refusal is MissingStorageException,
                $"after {what}, {machine.Address} {(refusal is null ? "lacks shards" : $"says: {refusal.Message}")}");
            return refusal is null;
        });
    }

    public Machine NewMachine(string address, int id)
    {
        var machine = new Machine(World, address, id, OptionsOf);
        machine.Host.DiskFaults.MeanLatency = Configuration.Faults.FlushLatency;
        machine.Serving += (node, platform) =>
        {
            if (node.Shards is null)
                ClerkAccess.Apply(node.Server, platform);
        };
        machine.Stop();
        return machine;
    }

    private KvServerOptions OptionsOf(Machine machine) =>
        ServerOptions.Of(Configuration, machine.Member, FirstStart.Refused, memory: null) with
        {
            Versions = new ProtocolVersions(1, _protocols.GetValueOrDefault(machine, Protocol)),
        };

    private void EndFaults()
    {
        if (!HasFaults)
            return;
        HasFaults = false;
        _run.Repair(_run.Servers);
        // Connections that have lost bytes would be silent for seconds.
        foreach (var link in World.Network.Links)
            World.Network.BreakConnections(link.From, link.To);
    }

    private string? Unsettled(int group, LogIndex applied)
    {
        if (Cluster.LeaderOf(group) is not var (host, leader))
            return $"group {group} has no leader";
        if (leader.Configuration.IsJoint || leader.Log.TermAt(leader.CommitIndex) != leader.Term || (group > 0
            && (host.Shards!.Map is not { } map || !ShardPlacement.IsReached(map, group, leader.Configuration))))
            return $"the leader of group {group} on {host.Address} is not ready, with members {leader.Configuration}";
        foreach (var member in leader.Configuration.Members)
        {
            if (Cluster.Nodes.Find(node => node.Id == ReplicaId.NodeOf(member.Id).Value) is { } machine
                && !KnownCluster.ServersOf(machine).Any(server => server.Group.Value == group
                    && server.Replica is { Raft: var raft } && (raft.Id, raft.Leader) == (member.Id, leader.Id)
                    && raft.Term == leader.Term && raft.Configuration.Equals(leader.Configuration)
                    && server.Replica.Applied >= applied))
                return $"{machine.Address} does not follow the leader of group {group} on {host.Address}";
        }

        return Cluster.Nodes.Find(node => node.Node is null) is { } down ? $"{down.Address} does not run" : null;
    }
}
