using Microsoft.Extensions.Logging;
using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>
/// A host with one process, which is a server or a client. Clock, storage and links belong to the host and survive a
/// crash of the process. Each start creates a new incarnation of the process with its own loop.
/// </summary>
public sealed partial class SimNode
{
    private readonly Scheduler _scheduler;
    private readonly NetworkFabric _fabric;
    private readonly IReadOnlyList<SimNode> _peers;
    private readonly IDecisions _clockDecisions;
    private readonly IDecisions _entropy;
    private readonly IStorageDevice _storage;
    private readonly ILoggerFactory _logging;
    private readonly Action<NodePlatform> _boot;
    private SimLoop? _loop;
    private SimNetwork? _network;
    private bool _needsBoot = true;

    internal SimNode(
        SimWorld world,
        string name,
        int index,
        IStorageDevice storage,
        Action<NodePlatform> boot,
        ILoggerFactory logging)
    {
        _scheduler = world.Scheduler;
        _fabric = world.Network;
        _peers = world.Nodes;
        _clockDecisions = world.Decisions.Stream(Lanes.Clocks[index]);
        _entropy = world.Decisions.Stream(Lanes.Entropy[index]);
        _storage = storage;
        _boot = boot;
        _logging = logging;
        Name = name;
        Index = index;
        Time = new SimTime(_scheduler);
    }

    /// <summary>Occurs before the process ends. The argument is true for a power loss.</summary>
    internal event Action<bool>? Crashing;

    /// <summary>The name of the host, which is also its address.</summary>
    public string Name { get; }

    /// <summary>The index of the host in <see cref="SimWorld.Nodes"/> and in links.</summary>
    public int Index { get; }

    /// <summary>False for a host that only runs what the scenario gives it.</summary>
    internal bool HasProgram { get; set; } = true;

    /// <summary>The host's disk.</summary>
    internal IStorageDevice Storage => _storage;

    /// <summary>The faults of the host's disk.</summary>
    internal DiskFaults DiskFaults => ((SimStorage)_storage).Volume.Faults;

    /// <summary>The platform of the latest incarnation; null before the first start.</summary>
    internal NodePlatform? Platform { get; private set; }

    /// <summary>The loop of the process; null while it is down.</summary>
    internal SimLoop? Loop => _loop;

    /// <summary>The network of the host's world.</summary>
    internal NetworkFabric Fabric => _fabric;

    /// <summary>The open connections of the process.</summary>
    internal IReadOnlyList<SimConnection> Connections => _network?.Connections ?? [];

    /// <summary>The host's clocks.</summary>
    public SimTime Time { get; }

    /// <summary>The number of the latest incarnation; 0 before the first start.</summary>
    public int Generation { get; private set; }

    /// <summary>True while the process runs, even if it is paused.</summary>
    public bool IsRunning => _loop is not null;

    /// <summary>True while the process is paused.</summary>
    public bool IsPaused => _loop is { IsPaused: true };

    /// <summary>
    /// Called when a callback of the node throws. If it returns true, the exception is handled, for example by a crash
    /// of the node; otherwise the seed fails. A violated invariant always fails the seed.
    /// </summary>
    public Func<Exception, bool>? FaultHandler { get; set; }

    /// <summary>
    /// Called on the node's loop with the sender and the message, for each <see cref="Send"/> that arrives and has no
    /// handler of <c>On</c>. It stays set after a crash.
    /// </summary>
    public Action<SimNode, object>? MessageHandler { get; set; }

    /// <summary>Starts the process, the first time or after a crash.</summary>
    public void Start()
    {
        if (IsRunning)
            throw new InvalidOperationException($"{Name} runs already.");
        var loop = new SimLoop(_scheduler, Name, Index, ++Generation)
        {
            FaultHandler = failure => FaultHandler?.Invoke(failure) == true,
        };
        // Monotonic clocks count from the start of the machine, so their values differ between machines.
        TimeSpan? origin = _needsBoot
            ? _clockDecisions.Between("origin", TimeSpan.Zero, TimeSpan.FromDays(100))
            : null;
        _needsBoot = false;
        _loop = loop;
        _network = _fabric.Attach(loop);
        _fabric.SetHostUp(Index, true);
        Time.Attach(loop, origin);
        _scheduler.Record(loop, TraceKind.Start, Generation, 0, $"incarnation {Generation}");
        var platform = Platform = new NodePlatform(
            loop, Time, _network, _storage.Attach(loop), new SimEntropy(_entropy), _logging);
        loop.Post(_ => _boot(platform), null);
    }

    /// <summary>
    /// Ends the process between two callbacks. A power loss also stops the host and loses writes that were not flushed.
    /// </summary>
    /// <param name="isPowerLoss">True for a power loss, false for a crash of the process.</param>
    public void Crash(bool isPowerLoss)
    {
        if (IsRunning)
            _scheduler.Faults.Add(isPowerLoss ? CountedFault.PowerLosses : CountedFault.Crashes);
        End(isPowerLoss, isPowerLoss ? "the power failed" : "the process died");
    }

    /// <summary>Starts the process, unless somebody else has started it again.</summary>
    internal void StartIfDown()
    {
        if (!IsRunning)
            Start();
    }

    /// <summary>Ends a process that has asked for it, or whose run is over. This counts as no fault.</summary>
    internal void Exit() => End(isPowerLoss: false, "the process has exited");

    private void End(bool isPowerLoss, string cause)
    {
        if (_loop is not { } loop)
            return;
        _scheduler.Record(loop, TraceKind.Crash, Generation, isPowerLoss ? 1 : 0, $"{cause}{NotFlushed}");
        _scheduler.Tasks?.EndProcess(loop);
        Crashing?.Invoke(isPowerLoss);
        _needsBoot = isPowerLoss;
        _loop = null;
        _mailbox = null;
        _fabric.SetHostUp(Index, !isPowerLoss);
        loop.Stop();
        Time.Detach();
        _network!.Crash(isPowerLoss);
        _storage.Crash(isPowerLoss);
    }

    private string NotFlushed => _storage.Unflushed is { Length: > 0 } what ? $"; not flushed: {what}" : "";

    /// <summary>Freezes the process while time goes on, like a long garbage collection.</summary>
    public void Pause()
    {
        if (_loop is null || IsPaused)
            return;
        _scheduler.Record(_loop, TraceKind.Pause, Generation, 0, $"paused");
        _loop.Pause();
    }

    /// <summary>Ends a pause. The process first handles everything that has become due since.</summary>
    public void Resume()
    {
        if (!IsPaused)
            return;
        _scheduler.Record(_loop, TraceKind.Resume, Generation, 0, $"resumed");
        _loop!.Resume();
    }

    /// <summary>Queues an action on the node's loop. A crash drops it.</summary>
    /// <exception cref="InvalidOperationException">The node is not running.</exception>
    public void Post(Action action)
    {
        if (_loop is null)
            throw new InvalidOperationException($"{Name} is not running.");
        _loop.Post(static run => ((Action)run!)(), action);
    }

    /// <summary>
    /// Sends an object to a handler of another node, without a connection. Messages may overtake each other. One is
    /// lost if the link or the receiver is down. With <see cref="FaultKinds.Messages"/> or
    /// <see cref="DeliveryMode.Adversarial"/>, it may also be dropped, arrive twice, or arrive seconds late.
    /// </summary>
    /// <param name="receiver">A host of the same world.</param>
    /// <param name="message">
    /// The message. It is not copied, so a later change of it fails the run. Traces and pictures show its
    /// <c>ToString()</c>, and the items of a record's collections.
    /// </param>
    /// <param name="isHeartbeat">True if the message is routine: pictures and reports hide it at first.</param>
    /// <exception cref="InvalidOperationException">The caller does not run on this node's loop.</exception>
    public void Send(SimNode receiver, object message, bool isHeartbeat = false)
    {
        ArgumentNullException.ThrowIfNull(receiver);
        ArgumentNullException.ThrowIfNull(message);
        if (receiver._fabric != _fabric)
            throw new ArgumentException($"{receiver} is a host of another world.", nameof(receiver));
        if (_loop is not { IsCurrent: true })
            throw new InvalidOperationException($"{Name} can send only from its own loop. Use {nameof(Post)}.");
        new Datagram(_scheduler, _fabric.Link(Index, receiver.Index), this, receiver, message, isHeartbeat).Send();
    }

    /// <inheritdoc/>
    public override string ToString() => Name;
}
