using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using RaftKv.Diagnostics;
using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>
/// A simulated world with hosts, a network, virtual time and one source of random choices. Everything that happens in
/// it depends only on the seed and on the code that runs in it. Worlds share nothing with each other.
/// </summary>
public sealed class SimWorld
{
    private readonly List<SimNode> _nodes = [];
    private readonly WorldOptions _options;
    private readonly ILoggerFactory _logging;

    internal SimWorld(Decisions decisions, WorldOptions? options = null)
    {
        _options = options ?? new WorldOptions();
        Decisions = decisions;
        Scheduler = new Scheduler(new Trace(_options.RecordsTrace)) { Escapes = _options.EscapeDetector };
        Network = new NetworkFabric(Scheduler, decisions, _options.Network);
        _logging = _options.Logging ?? new TraceLogging(Scheduler);
        if (!_options.RunsUserCode)
            return;
        RuntimeMembers.Require();
        Scheduler.Context = new WorldContext(Scheduler);
        Scheduler.Tasks = new UnawaitedTasks(Scheduler);
        Scheduler.Hops = _options.EscapeDetector is { } detector ? new PoolHops(Scheduler, detector) : null;
        Network.Sent = new SentMessages(Scheduler);
    }

    /// <summary>Creates an empty world.</summary>
    /// <param name="seed">Determines every random choice.</param>
    /// <param name="options">The options; null: a quiet local network and no trace.</param>
    public SimWorld(ulong seed, WorldOptions? options = null)
        : this(new Decisions(seed), options)
    {
    }

    internal Decisions Decisions { get; }

    internal Scheduler Scheduler { get; }

    /// <summary>The log that all nodes write into the trace; null if the options name another log.</summary>
    internal TraceLogging? Log => _logging as TraceLogging;

    internal NetworkFabric Network { get; }

    /// <summary>Whether a scenario judges tasks and messages when it ends. If not, each call that runs does.</summary>
    internal bool HasScenario { get; init; }

    internal Trace Trace => Scheduler.Trace;

    /// <summary>
    /// Random choices for tests, such as faults and workloads. The world has its own choices, so a test that draws more
    /// numbers here does not change the delays of messages.
    /// </summary>
    public IDecisions Choose => Decisions.Stream(Lanes.Scenario);

    /// <summary>A hash of all events. Runs with equal hashes had the same schedule.</summary>
    public UInt128 TraceHash => Trace.Hash.Value;

    /// <summary>The lines of the trace, if <see cref="WorldOptions.RecordsTrace"/> is set.</summary>
    public IReadOnlyCollection<string> TraceLines => [.. Trace.Lines.Select(static line => line.ToString())];

    /// <summary>All hosts, running or not.</summary>
    public IReadOnlyList<SimNode> Nodes => _nodes;

    /// <summary>The virtual time since the start.</summary>
    public TimeSpan Now => new(Scheduler.NowTicks);

    /// <summary>The failure that has ended the run; null if there is none.</summary>
    public WorldFailure? Failure => Scheduler.Failure;

    /// <summary>Adds a host. Call <see cref="SimNode.Start"/> to start it.</summary>
    /// <param name="name">A unique name. The host has the addresses "name" and "name:anything".</param>
    /// <param name="boot">The program. It runs on the loop of each new incarnation.</param>
    public SimNode AddNode(string name, Action<NodePlatform> boot) =>
        AddNode(name, boot, new SimStorage(Scheduler, Decisions.Stream(Lanes.Disks[_nodes.Count])));

    /// <summary>Adds a host whose program gets its own node, for messages and requests.</summary>
    /// <param name="name">A unique name. The host has the addresses "name" and "name:anything".</param>
    /// <param name="boot">
    /// The program. It runs on the loop of each new incarnation. An exception counts as unhandled by the node.
    /// </param>
    public SimNode AddNode(string name, Func<SimNode, NodePlatform, Task> boot)
    {
        ArgumentNullException.ThrowIfNull(boot);
        var index = _nodes.Count;
        return AddNode(name, async platform => await boot(_nodes[index], platform));
    }

    /// <summary>Adds several hosts with the same program.</summary>
    /// <param name="name">The beginning of their names: "server" gives "server1", "server2" and so on.</param>
    /// <param name="count">The number of hosts.</param>
    /// <param name="boot">The program, as for a single host; null: they only run what they are given later.</param>
    public IReadOnlyList<SimNode> AddNodes(string name, int count, Func<SimNode, NodePlatform, Task>? boot = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        var program = boot ?? (static (_, _) => Task.CompletedTask);
        SimNode[] nodes = [.. Enumerable.Range(1, count).Select(number => AddNode($"{name}{number}", program))];
        foreach (var node in nodes)
            node.HasProgram = boot is not null;
        return nodes;
    }

    /// <summary>Adds a host with a given disk, so that a test can inject disk faults.</summary>
    internal SimNode AddNode(string name, Action<NodePlatform> boot, IStorageDevice storage)
    {
        Network.AddHost(name);
        if (storage is SimStorage disk)
            disk.Volume.Faults.Reported += () => Scheduler.Faults.Add(CountedFault.DiskErrors);
        var node = new SimNode(this, name, _nodes.Count, storage, boot, _logging);
        _nodes.Add(node);
        return node;
    }

    /// <summary>Runs an action after a delay, on no node's loop. Use this for faults.</summary>
    public void After(TimeSpan delay, Action action) => Scheduler.After(delay, null, new ActionEvent(action));

    /// <summary>Fails the run with a violation that belongs to no single host.</summary>
    internal void Fail(string property, string details) =>
        Scheduler.Fail(null, new InvariantViolationException(property, details));

    /// <summary>Takes the links between two groups of hosts down. They lose messages silently.</summary>
    /// <param name="left">The hosts of one side.</param>
    /// <param name="right">The hosts of the other side.</param>
    /// <param name="isOneWay">If true, only messages from left to right are lost.</param>
    public void Partition(IEnumerable<SimNode> left, IEnumerable<SimNode> right, bool isOneWay = false) =>
        Network.Partition(
            [.. left.Select(static node => node.Index)], [.. right.Select(static node => node.Index)], isOneWay);

    /// <summary>Takes all links up and releases held messages.</summary>
    public void Heal() => Network.Heal();

    /// <summary>
    /// Lets the objects of a type change after a message with them was sent. Use it for a handle that no real network
    /// would carry, such as a probe of the test. Any other change of a message fails the run.
    /// </summary>
    /// <typeparam name="THandle">The type of a message or of a part of one, or a base type.</typeparam>
    public void AllowChanges<THandle>() => Network.Sent?.Handles.Add(typeof(THandle));

    /// <summary>
    /// Passes every message from now on through the serializer that a real node uses. The receiver gets a copy, and the
    /// run fails if that differs from the original. A protocol that uses <see cref="INode"/> needs this.
    /// </summary>
    /// <param name="messages">Lists the type of each message, request and reply.</param>
    /// <exception cref="ArgumentException">Two of these types have the same name.</exception>
    public void SerializeWith(JsonSerializerContext messages) =>
        Network.Serialized = new SerializedMessages(Scheduler, new MessageSerializer(messages));

    /// <summary>Runs the world for a time.</summary>
    public void RunFor(TimeSpan duration) => Run(Scheduler.NowTicks + duration.Ticks, null);

    /// <summary>Runs the world until a condition is true. The condition is evaluated after each callback.</summary>
    /// <returns>False if the time limit was reached or the seed failed first.</returns>
    public bool RunUntil(Func<bool> condition, TimeSpan limit) => Run(Scheduler.NowTicks + limit.Ticks, condition);

    /// <summary>Runs the world until no event is left. This never ends while a node has a periodic timer.</summary>
    public void RunToEnd() => Run(long.MaxValue, null);

    private bool Run(long untilTicks, Func<bool>? condition)
    {
        _options.EscapeDetector?.Take();
        var isMet = Scheduler.Run(untilTicks, condition);
        if (_options.EscapeDetector?.Take() is { } escape)
            Scheduler.Fail(null, new EscapeException(escape));
        if (!HasScenario)
        {
            Scheduler.FailIfFirst(Scheduler.Tasks?.FindFailure());
            Network.Sent?.CheckAll();
        }

        return isMet;
    }

    private sealed class ActionEvent(Action action) : SimEvent
    {
        public override void Fire(long argument) => action();
    }
}
