using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// A host that runs a node or an operator's command, one at a time. The node starts as in the real program. It starts
/// again after a crash or an error of its disk, as under systemd. A command does not.
/// </summary>
internal sealed class Machine
{
    private readonly SimWorld _world;
    private readonly Func<Machine, KvServerOptions> _options;
    private Action<NodePlatform>? _service;
    private (StoreNode Node, NodeLoop Loop)? _serving;
    private int? _exitingGeneration;

    public Machine(SimWorld world, string address, int id, Func<Machine, KvServerOptions> options)
    {
        (_world, _options, Address, Id) = (world, options, address, id);
        Exits = new ExitCheck(world, this);
        Size = new DiskSize(this);
        Host = world.AddNode(address, Boot);
        Host.FaultHandler = failure =>
        {
            Ended(Host.Platform!.Loop, failure);
            return true;
        };
        Host.DiskFaults.Reported += () =>
        {
            Size.NoteLimit();
            if (_service is not null)
                Exits.RequireExit();
        };
        Host.DiskFaults.Blocked += verb => BlockingCheck.Judge(world, this, verb);
        world.Log?.Logged += line =>
        {
            if (world.Scheduler.Current?.Index != Host.Index || _service is null)
                return;
            if (line.Level >= LogLevel.Warning)
                LastWarning = (world.Now, line);
        };
    }

    /// <summary>Raised at each start of the node, before it opens its <see cref="Directory"/>.</summary>
    public event Action? Starting;

    /// <summary>Raised on the node's loop when it has read its data.</summary>
    public event Action<StoreNode, NodePlatform>? Serving;

    /// <summary>Raised when a start ends, and asks for more disk space.</summary>
    public event Action? StartLacksSpace;

    public ExitCheck Exits { get; }

    public DiskSize Size { get; }

    public SimNode Host { get; }

    public string Address { get; }

    public int Id { get; set; }

    /// <summary>The name of the data directory. A new name is an empty directory.</summary>
    public string Directory { get; set; } = Subdirectory.Root;

    public SimStorage Disk => (SimStorage)Host.Storage;

    /// <summary>The newest protocol version of the installed release.</summary>
    public int Protocol { get; set => field = Math.Max(value, LastProtocol); } = NewestProtocol;

    /// <summary>The protocol version of the last release. It stands for any older one in a saved schedule.</summary>
    public static int LastProtocol => ProtocolVersions.Supported.Oldest;

    public static int NewestProtocol => ProtocolVersions.Supported.Newest;

    /// <summary>How the node treats an empty directory. Once a founder has run, it must find its data.</summary>
    public FirstStart FirstStart { get; set; } = FirstStart.Refused;

    /// <summary>Gets the reason if the node refuses to start; null: a refusal fails the run.</summary>
    public Action<IOException>? Refused { get; set; }

    /// <summary>Lists the servers of the <see cref="SideGroup"/>s on this machine. Its node does not.</summary>
    public Func<IEnumerable<KvServer>> SideServers { get; set; } = () => [];

    /// <summary>When a node last refused to start.</summary>
    public TimeSpan? RefusedAt { get; private set; }

    /// <summary>Until when a node has run with the name of another cluster; the largest time while it does.</summary>
    public TimeSpan? MisnamedUntil { get; set; }

    /// <summary>The time after which a node that has exited starts again.</summary>
    public TimeSpan RestartPause { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a starting node waits for each file, while it listens already.</summary>
    public TimeSpan OpenDelay { get; set; }

    /// <summary>Whether <see cref="Stop"/> cuts the power, or only kills the process.</summary>
    public bool LosesPower { get; set; } = true;

    /// <summary>The generation of the host in which an operator has last deleted the node's log.</summary>
    public int? LostLogIn { get; set; }

    /// <summary>The operator's options for each start of the node. A fault uses <see cref="Hooks"/>.</summary>
    public Func<StoreNodeOptions, StoreNodeOptions> Configure { get; set; } = static options => options;

    /// <summary>The live heap that the platform reports; null: it has no such figure.</summary>
    public long? LiveHeapBytes { get; set; }

    /// <summary>The times in which faults have filled the heap.</summary>
    public List<Checks.Shortage> Shortages { get; } = [];

    /// <summary>The operator's network for each start of the node. A fault uses <see cref="Hooks"/>.</summary>
    public Func<INetwork, StoreNodeOptions, INetwork> Network { get; set; } = static (network, _) => network;

    /// <summary>The node; null until it has read its data, and after its process has ended.</summary>
    public StoreNode? Node => _serving is var (node, loop) && !loop.IsStopped ? node : null;

    /// <summary>Whether each connection to the node's port gets a <see cref="PortTap"/>.</summary>
    public bool IsMonitored { get; init; }

    /// <summary>The last warning or error of any node on this machine.</summary>
    public (TimeSpan At, LoggedLine Line)? LastWarning { get; private set; }

    /// <summary>The server of the first group.</summary>
    public KvServer? Server => Node?.Server;

    /// <summary>The etcd API of the node, which stops before it; null: it has none.</summary>
    public IDisposable? Services { get; set; }

    /// <summary>Says whether a call of those services waits for the hash of a password.</summary>
    public Func<bool> IsHashing { get; set; } = static () => false;

    public MachineHooks Hooks { get; } = new();

    /// <summary>Whether the process has met an error, and ends in this instant.</summary>
    public bool IsExiting => _exitingGeneration == Host.Generation;

    /// <summary>Whether the node is in <see cref="StopInOrder"/>.</summary>
    public bool IsStopping => _service is null && Node is not null;

    public ShardHost? Shards => Node?.Shards;

    public Member Member => new(new NodeId(Id), Address, MemberRole.Voter);

    public KvServerOptions Options => _options(this);

    /// <summary>The files in the data directory.</summary>
    public DataFiles Files => FilesIn(Directory);

    /// <summary>Whether a failure only says that another program holds a file that the node wants to delete.</summary>
    public static bool IsRefusedDeletion(Exception? failure) =>
        failure?.GetBaseException() is InjectedFaultException { IsRefusedDeletion: true };

    public DataFiles FilesIn(string directory) => new(Disk.Volume, directory);

    /// <summary>A directory, for the process that runs now.</summary>
    public IDisk Open(string directory)
    {
        var platform = Host.Platform!;
        return new Subdirectory(platform.Disk, directory, () =>
            OpenDelay > TimeSpan.Zero && _service is not null && Node is null
                ? Task.Delay(OpenDelay, platform.Time)
                : Task.CompletedTask);
    }

    /// <summary>Stops what runs, and begins a command.</summary>
    /// <returns>Waits for the end of the command. It returns false after a crash, or throws what it throws.</returns>
    public Func<bool> Begin(Func<NodePlatform, Task> command)
    {
        Stop();
        var platform = Host.Platform! with { Disk = Open(Directory) };
        return Post($"the command on {Address}", () => command(platform));
    }

    /// <summary>Stops what runs, and runs a command to its end.</summary>
    /// <returns>False if a crash has ended it.</returns>
    public bool Run(Func<NodePlatform, Task> command)
    {
        var finish = Begin(command);
        try
        {
            return finish();
        }
        finally
        {
            Stop();
        }
    }

    /// <summary>Runs an action on the loop of the running node.</summary>
    /// <returns>False if the node does not run, or has crashed meanwhile.</returns>
    public bool Post(Func<KvServer, Task> action) =>
        Server is { } server && Post($"the action on {Address}", () => action(server))();

    /// <summary>Lets each start of the host run the node, as <c>serve</c> does.</summary>
    /// <param name="shards">The option for the number of shards.</param>
    /// <param name="firstStart">See <see cref="FirstStart"/>.</param>
    /// <param name="others">The machines that the options name as members, at the time of each start.</param>
    public void Install(int shards, FirstStart firstStart, IReadOnlyList<Machine> others)
    {
        FirstStart = firstStart;
        _service = platform => ServeAsync(platform, shards, others);
    }

    /// <summary>Stops what runs, and starts the node.</summary>
    /// <param name="shards">The option for the number of shards.</param>
    /// <param name="joins">Whether the directory may be empty.</param>
    /// <param name="others">The machines that the options name as members, at the time of each start.</param>
    /// <param name="refused">See <see cref="Refused"/>.</param>
    public void Start(int shards, bool joins, IReadOnlyList<Machine> others, Action<IOException>? refused = null)
    {
        Stop();
        Install(shards, joins ? FirstStart.Joins : FirstStart.Refused, others);
        Refused = refused;
        Host.Exit();
        Host.Start();
    }

    /// <summary>Like <see cref="Start"/>, and waits until the node has read its data.</summary>
    /// <returns>Why the node refuses to start; null if it runs.</returns>
    public IOException? TryServe(int shards = 0, bool joins = false, params IReadOnlyList<Machine> others)
    {
        IOException? refusal = null;
        Start(shards, joins, others, reason => refusal = reason);
        _world.Await($"the start of {Address}", () => refusal is not null || Node is not null);
        Refused = null;
        if (refusal is not null)
            Stop();
        return refusal;
    }

    /// <summary>Like <see cref="TryServe"/>, but throws the refusal.</summary>
    public void Serve(int shards = 0, bool joins = false, params IReadOnlyList<Machine> others)
    {
        if (TryServe(shards, joins, others) is { } refusal)
            throw refusal;
    }

    /// <summary>Ends the process. The host is up again at once, so it refuses connections.</summary>
    public void Stop()
    {
        _service = null;
        Host.Crash(LosesPower);
        Host.Start();
    }

    /// <summary>Lets the node stop as after SIGTERM, and ends the process.</summary>
    public void StopInOrder()
    {
        Post(async _ =>
        {
            // A stopping node need not exit after an error of its disk, and nobody starts it again after a crash.
            _service = null;
            Services?.Dispose();
            try
            {
                await Node!.StopAsync();
            }
            catch (IOException failure) when (failure.InnerException is InjectedFaultException)
            {
                // The process ends with that error.
            }
        });
        Stop();
    }

    /// <summary>
    /// Ends the process with an error. It starts again after a pause. The injected faults of its disk are over then,
    /// but its <see cref="Size"/> stays.
    /// </summary>
    public void Exit(string reason, TimeSpan? pause = null)
    {
        var generation = Host.Generation;
        _exitingGeneration = generation;
        _world.Scheduler.Record((SimLoop)Host.Platform!.Loop, TraceKind.Exit, 1, 0, $"ends: {reason}");
        _world.After(TimeSpan.Zero, () =>
        {
            if (Host.Generation == generation)
                Host.Exit();
        });
        _world.After(pause ?? RestartPause, () =>
        {
            if (Host.Generation != generation)
                return;
            Host.DiskFaults.Repair();
            Host.Start();
        });
    }

    private void Boot(NodePlatform platform)
    {
        if (_service is null)
            return;
        Starting?.Invoke();
        _service(platform with
        {
            Disk = new DeletableDirectory(Open(Directory), Files, Size),
            FreeDiskBytes = Size.MeasureFreeBytesAsync,
        });
    }

    private Func<bool> Post(string what, Func<Task> action)
    {
        Task? running = null;
        var loop = Host.Platform!.Loop;
        Host.Post(() => running = action());
        return () =>
        {
            _world.Await(what, () => running is { IsCompleted: true } || loop.IsStopped);
            if (running is not { IsCompleted: true })
                return false;
            running.GetAwaiter().GetResult();
            return true;
        };
    }

    private async void ServeAsync(NodePlatform platform, int shards, IReadOnlyList<Machine> others)
    {
        var server = Options;
        var replica = server.Replica with { FirstStart = FirstStart };
        var options = new StoreNodeOptions(
            server with { Replica = replica }, Directory, failure => Ended(platform.Loop, failure))
        {
            Shards = shards,
            Members = [.. others.Select(other => other.Member)],
        };
        try
        {
            options = Hooks.Apply(Configure(options));
            var network = Hooks.Apply(Network(platform.Network, options), options);
            if (IsMonitored)
                network = new TappedNetwork(network, accepted => new PortTap(_world, this, accepted.RemoteAddress));
            platform = platform with { Network = network };
            if (LiveHeapBytes is not null)
                platform = platform with { LiveHeapBytes = _ => LiveHeapBytes.Value };
            var node = await StoreNode.StartAsync(options, platform);
            if (platform.Loop.IsStopped)
                return;
            if (FirstStart.Configuration is not null)
                FirstStart = FirstStart.Refused;
            Services = null;
            _serving = (node, platform.Loop);
            Serving?.Invoke(node, platform);
        }
        catch (IOException refusal)
            when (!Exits.HasCause(refusal, isAlone: others.SequenceEqual([this])) && Refused is not null)
        {
            Refuse(refusal);
        }
    }

    private void Refuse(IOException refusal)
    {
        RefusedAt = _world.Now;
        Refused!(refusal);
    }

    private void Ended(NodeLoop loop, Exception failure)
    {
        if (loop.IsStopped)
            return;
        if (Node is null && DiskFullException.IsCauseOf(failure))
            StartLacksSpace?.Invoke();
        // A founder may learn only from its first leader that it has run before.
        if (failure is MissingStorageException refusal && Refused is not null)
            Refuse(refusal);
        else if (Exits.HasCause(failure) || Exits.IsRemovedAndTooOld(failure))
            Exit(failure.Message);
        else if (DiskFullException.IsCauseOf(failure))
            _world.Fail(ExitCheck.Property, $"{Host} exits because its disk is full: {failure.Message}");
        else
            _world.Scheduler.Fail((SimLoop)loop, failure);
    }
}
