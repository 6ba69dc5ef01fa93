using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Procedures;

/// <summary>The operator's own machines, and the steps that all procedures share.</summary>
internal sealed class Site
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(30);

    private readonly SimCluster _cluster;
    private readonly SeedFaults _faults;
    private int _lastId = 9;
    private int _directories;
    private bool _hasGeneralFaults;

    public Site(
        SimWorld world, SimCluster cluster, SeedConfiguration configuration, IWorkload clients, SeedFaults faults)
    {
        _cluster = cluster;
        _faults = faults;
        World = world;
        Configuration = configuration;
        Clients = clients;
        Desk = NewMachine("operator", 1);
        Vault = NewMachine("backups", 1);
        Stranger = NewMachine("stranger", 9);
        Health = new HealthWatch(this);
        CommandFaults = new CommandFaults(world, configuration.Operator!.CommandFaultPercent);
        Choose = world.Decisions.Stream(Lanes.Cluster.Administrator);
    }

    public SimWorld World { get; }

    public SeedConfiguration Configuration { get; }

    public IWorkload Clients { get; }

    /// <summary>The clients, if they are Clerks.</summary>
    public ClerkWorkload? Clerks => Clients as ClerkWorkload;

    /// <inheritdoc cref="SimCluster.Machines"/>
    public IReadOnlyList<Machine> Machines => _cluster.Machines;

    /// <summary>The machine for the operator's own client.</summary>
    public Machine Desk { get; }

    /// <summary>The machine with the backups.</summary>
    public Machine Vault { get; }

    /// <summary>A machine for another cluster. No client knows its address.</summary>
    public Machine Stranger { get; }

    public HealthWatch Health { get; }

    public CommandFaults CommandFaults { get; }

    public Troubles Troubles { get; } = new();

    public Situations Situations => _cluster.Situations;

    /// <inheritdoc cref="SimCluster.Current"/>
    public KnownCluster Cluster => _cluster.Current;

    /// <summary>The directories that nodes of earlier clusters have left.</summary>
    public List<(Machine Machine, string Directory, int Id, KnownCluster Cluster)> Retired { get; } = [];

    /// <summary>Those of them that have another fingerprint than a cluster, so that it must refuse them.</summary>
    /// <remarks>
    /// A node of an equal restore may join if it has not learned its incarnation.
    /// <see cref="SecondIncarnationProcedures"/> judges that.
    /// </remarks>
    public (Machine Machine, string Directory, int Id, KnownCluster Cluster)[] ForeignTo(KnownCluster cluster) =>
        [.. Retired.Where(each => each.Cluster != cluster && each.Cluster.Founding != cluster.Founding)];

    /// <inheritdoc cref="SimCluster.Lent"/>
    public Machine? Lent => _cluster.Lent;

    /// <summary>The addresses of the cluster's nodes.</summary>
    public IReadOnlyList<string> Endpoints =>
        [.. Cluster.Nodes.Where(node => node != Lent).Select(node => node.Address)];

    /// <summary>The choices of the present procedure.</summary>
    public IDecisions Choose { get; set; }

    /// <summary>The present procedure.</summary>
    public Incident? Procedure { get; set; }

    /// <summary>The newest protocol version that all machines speak.</summary>
    public int Protocol => Machines.Min(machine => machine.Protocol);

    /// <summary>Whether the general faults go on, or the procedure has its own.</summary>
    public bool HasFaults => _hasGeneralFaults || IsInUnrest;

    /// <summary>See <see cref="UnrestProcedures"/>.</summary>
    public bool IsInUnrest { get; set; }

    /// <summary>Why the last attempt has failed.</summary>
    public string LastProblem { get; set; } = "";

    public TimeSpan ElectionTimeout => Configuration.ElectionTimeout;

    public Sizes Sizes => Configuration.Sizes;

    /// <summary>An id that no node has had.</summary>
    public int NewId() => ++_lastId;

    /// <summary>The name of an empty directory.</summary>
    public string NewDirectory() => $"data{++_directories}";

    public KnownCluster NewCluster(string name, int shards) => _cluster.NewCluster(name, shards);

    /// <summary>Gives the clients a new cluster, which has no nodes yet. The old one has stopped.</summary>
    /// <param name="shards">The number of its shards.</param>
    /// <param name="keepsRevisions">False if the operator lets revisions occur again. Then the clients restart.</param>
    public KnownCluster ReplaceCluster(int shards, bool keepsRevisions)
    {
        _cluster.Current = NewCluster($"the cluster of act {Procedure?.Number}", shards);
        Clerks?.FollowNewCluster(keepsRevisions);
        (Clients as ClassWorkload)?.FollowNewCluster();
        return Cluster;
    }

    /// <summary>Takes a machine's address from the clients, or with null gives it back.</summary>
    public void Lend(Machine? machine)
    {
        _cluster.Lent = machine;
        Clerks?.Reconnect();
    }

    public bool Often(string site) => Swarm.Often(Choose, site);

    public T Pick<T>(IReadOnlyList<T> items) => items[Choose.Choose("pick", items.Count)];

    /// <summary>Draws some of the items, in a drawn order.</summary>
    public T[] Pick<T>(IEnumerable<T> items, int count) => [.. items.OrderBy(_ => Choose.Bits("order")).Take(count)];

    /// <summary>A machine that is not in the cluster; null if there is none.</summary>
    public Machine? Spare() => this.Shuffled(Machines.Except(Cluster.AllNodes)).FirstOrDefault();

    /// <summary>Writes what the operator does to the trace.</summary>
    public void Say(string what)
    {
        World.Trace.Incident = Procedure;
        World.Scheduler.Record(null, TraceKind.Membership, Procedure?.Number ?? 0, 0, $"the operator {what}");
        World.Trace.Incident = null;
    }

    /// <summary>Holds the messages from the other nodes to one node back, while an action runs.</summary>
    public void DelayMessagesTo(Machine node, Action meanwhile)
    {
        var release = DelayMessagesTo(node);
        meanwhile();
        release();
    }

    /// <returns>Delivers the messages.</returns>
    public Action DelayMessagesTo(Machine node)
    {
        Say($"delays the messages from the other nodes to {node.Address}");
        var links = Cluster.Nodes.Where(other => other != node)
            .Select(other => World.Network.Link(other.Host.Index, node.Host.Index)).ToList();
        links.ForEach(link => link.Hold());
        return () => links.ForEach(link => link.Release());
    }

    /// <summary>Takes the links between a node and the others down, until <see cref="Reconnect"/>.</summary>
    public void CutOff(Machine node) => _cluster.SetLinks(node.Host, isUp: false);

    public void Reconnect(Machine node) => _cluster.Reconnect(node.Host);

    /// <summary>Installs the newest release on a machine.</summary>
    public static void Upgrade(Machine machine) => machine.Protocol = ProtocolVersions.Supported.Newest;

    /// <summary>Gives a new member the newest release that any member has. The log may need it by now.</summary>
    public void Provision(Machine machine) => machine.Protocol = Cluster.AllNodes.Max(node => node.Protocol);

    /// <summary>Installs the newest release on all machines.</summary>
    public void UpgradeAll()
    {
        foreach (var machine in Machines.Append(Stranger))
            Upgrade(machine);
    }

    /// <summary>Starts the general faults. They end after the seed's duration, or earlier for a procedure.</summary>
    public void BeginFaults()
    {
        // Strangers and read probes disturb no procedure.
        var aimed = Configuration.ClusterFaults with { StrangerEvery = default };
        _hasGeneralFaults = Configuration.Faults is not { IsCalm: true, Reorder.Numerator: 0 }
            || aimed != new ClusterFaultSettings();
        _faults.Begin();
        World.After(Configuration.Faults.Duration, EndFaults);
    }

    /// <summary>Ends the general faults, and waits until the cluster works.</summary>
    public void Stabilize()
    {
        EndFaults();
        Troubles.EndUnrest();
        Settle();
    }

    /// <summary>Waits until each group has a leader whose members follow it and have its present entries.</summary>
    public void Settle()
    {
        if (Troubles.UnnoticedAt == World.Now)
            return;
        var applied = Cluster.Groups.Select(group => group.Applied).ToArray();
        InsistOnNoProblem("the wait for leaders", () => applied
            .Select((index, group) => Unsettled(group, index)).FirstOrDefault(problem => problem is not null));
    }

    /// <summary>Lets the clients begin nothing, until the result is called.</summary>
    public Action PauseClients()
    {
        _cluster.ClientsPauseUntil = TimeSpan.MaxValue;
        return () => _cluster.ClientsPauseUntil = World.Now;
    }

    /// <summary>Repeats a check until it finds no problem.</summary>
    public void InsistOnNoProblem(string what, Func<string?> findProblem) => Insist(what, () =>
    {
        var problem = findProblem();
        LastProblem = problem ?? LastProblem;
        return problem is null;
    });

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
    public void Insist(string what, Func<Clerk, Task> command)
    {
        this.Hesitate();
        Insist(what, () => Ask(command) is null);
    }

    /// <summary>Runs a command of the operator's client once.</summary>
    /// <param name="command">The command.</param>
    /// <param name="machine">Where it runs; null: on the <see cref="Desk"/>.</param>
    /// <param name="endpoints">The servers; null: the <see cref="Endpoints"/>.</param>
    /// <returns>Its failure; null if it has succeeded.</returns>
    public ClerkException? Ask(
        Func<Clerk, Task> command, Machine? machine = null, IReadOnlyList<string>? endpoints = null)
    {
        try
        {
            (machine ?? Desk).Run(platform => command(NewClerk(platform, endpoints ?? Endpoints)));
            return null;
        }
        catch (ClerkException failure)
        {
            LastProblem = failure.Message;
            return failure;
        }
    }

    /// <summary>Repeats a command until the cluster answers, and requires that it rejects the command.</summary>
    public void RequireRejection(string what, Func<Clerk, Task> command, Machine? machine = null) => Insist(what, () =>
        (Ask(command, machine) ?? throw Promise.Refusal.Broken($"the cluster accepts {what}")) is KvRejectedException);

    public Clerk NewClerk(NodePlatform platform, IReadOnlyList<string> endpoints) => new(platform, new ClerkOptions
    {
        ClusterId = SimCluster.ClusterId,
        Endpoints = endpoints,
        // The users of these seeds have no passwords. Where there are certificates, they decide instead.
        IsInMember = true,
        AttemptTimeout = ElectionTimeout * 2,
        OperationTimeout = ElectionTimeout * 4,
        MinBackoff = _pause,
        MaxBackoff = ElectionTimeout,
        Sending = write => Clients.Excuse(write.Request),
    });

    /// <summary>Lets the next node on a machine start with the usual options, as a part of a cluster.</summary>
    public static void Assign(Machine machine, KnownCluster cluster) => machine.Configure = cluster.Observe;

    /// <summary>Starts a node of the cluster, which must not refuse.</summary>
    public void Serve(Machine machine, bool joins = false)
    {
        this.Hesitate();
        Assign(machine, Cluster);
        machine.Serve(Cluster.Shards, joins, Cluster.NamedBy(machine));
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
                if (InjectedFaultException.HasCaused(failure))
                    return false;
                refusal = failure;
                return true;
            }
        });
        return refusal;
    }

    /// <summary>Fills a new directory with <c>init</c> or <c>snapshot restore</c>, and starts the node.</summary>
    public void Create(Machine machine, string what, Func<NodePlatform, Task> command, int? shards = null)
    {
        machine.Stop();
        machine.Directory = NewDirectory();
        if (Configuration.Operator!.Grows)
            Cluster.Contacts[machine] = [.. Cluster.Nodes];
        Assign(machine, Cluster);
        Insist(what, () =>
        {
            var hadFaults = HasFaults;
            string[] leftEarlier = [.. machine.Files.Names];
            var isDone = Attempt(machine, 24 + (8 * Cluster.Shards), command);
            Promise.WholeOrNothing.Require(
                isDone || hadFaults || !CommandFaults.IsDiskFull || machine.Files.Names.All(leftEarlier.Contains),
                $"{what} leaves {string.Join(", ", machine.Files.Names)} on the full disk of {machine.Address}");
            var refusal =
                machine.TryServe(Often("option") ? Cluster.Shards : 0, joins: false, Cluster.NamedBy(machine));
            Promise.WholeOrNothing.Require(
                refusal is null ? KnownCluster.ServersOf(machine).Count() == 1 + (shards ?? Cluster.Shards)
                    : !isDone && refusal is MissingStorageException,
                $"after {what}, {machine.Address} {(refusal is null ? "lacks shards" : $"says: {refusal.Message}")}");
            return refusal is null;
        });
    }

    public Machine NewMachine(string address, int id)
    {
        var machine = _cluster.NewMachine(address, id);
        machine.Stop();
        return machine;
    }

    private void EndFaults()
    {
        _faults.Stop();
        if (!_hasGeneralFaults)
            return;
        _hasGeneralFaults = false;
        _faults.Repair();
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
                    && raft.Term == leader.Term && raft.Configuration.EqualsWithNotes(leader.Configuration)
                    && server.Replica.Applied >= applied
                    // Until it has an entry of a leader, a restored node votes for no other node.
                    && raft.Log.Contains(raft.DurableIndex, leader.Term)))
                return $"{machine.Address} does not follow the leader of group {group} on {host.Address}";
        }

        return Cluster.Nodes.Find(node => node.Node is null) is { } down ? $"{down.Address} does not run" : null;
    }
}
