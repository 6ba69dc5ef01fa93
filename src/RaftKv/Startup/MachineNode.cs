using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>
/// The groups of a user's state machine on a node, as a host starts and stops them. It shares its founding, joining
/// and repair with <see cref="StoreNode"/>. Use it on the node's loop only.
/// </summary>
internal sealed class MachineNode<TResult> : IMemberNode
{
    /// <summary>A slow call costs no leadership. One that takes so many election timeouts only here is stuck.</summary>
    private const int TimeoutsOfStuckCall = 100;

    private readonly List<Replica<TResult>> _replicas = [];
    private readonly JoinGate _gate = new();
    private readonly RuntimeGuard? _runtime;

    private MachineNode(KvServerOptions options, NodePlatform platform, RuntimeGuard? runtime)
    {
        _runtime = runtime;
        Options = options;
        Node = new RaftNode(options.Node with { HasOwnStateMachine = true }, platform, _gate.MayJoin);
    }

    public RaftNode Node { get; }

    /// <summary>The replicas, by the numbers of their groups.</summary>
    public IReadOnlyList<Replica<TResult>> Replicas => _replicas;

    public IReplica First => _replicas[0];

    public KvServerOptions Options { get; }

    public MemberPublisher? Publisher { get; private set; }

    /// <summary>Reads the data, repairs it if need be, and starts all groups. Cancel it on the loop.</summary>
    /// <exception cref="IOException">
    /// The disk fails, the options contradict the data, or the data is missing or damaged beyond repair.
    /// </exception>
    public static async Task<MachineNode<TResult>> StartAsync(
        StoreNodeOptions options, GroupMachines<TResult> machines, NodePlatform platform,
        CancellationToken cancellationToken = default)
    {
        var log = platform.Logging.CreateLogger("RaftKv.Node");
        var runtime = await RuntimeGuard.OpenAsync(options, platform.Disk, log);
        var storage = NodeDirectory.LoggingCuts(options.Server.Storage, platform.Logging);
        options = options with { Server = options.Server with { Storage = storage, Advice = options.Advice } };
        if (options.Plan is not null)
            (options, _) = await MemberStart.PrepareAsync(options, platform, log);
        try
        {
            return await StartOnceAsync(options, machines, platform, runtime, log, cancellationToken);
        }
        catch (CorruptStorageException damage)
        {
            if (options.MachineGroups > 1)
                throw new DamagedMember(options, platform, damage).RefusalOfSeveralGroups();
            await MemberRepair.RunAsync(options, platform, damage, log);
            return await StartOnceAsync(options, machines, platform, runtime, log, cancellationToken);
        }
    }

    /// <summary>Gives the lead of all groups away, and keeps the spreading of leaders from returning it.</summary>
    public async Task HandOverAsync()
    {
        Node.IsLeaving = true;
        var leaders = _replicas.FindAll(replica => replica.Raft.Role == Role.Leader);
        foreach (var transfer in leaders.ConvertAll(leader => leader.TransferAsync()))
            await transfer;
    }

    public async Task StopAsync()
    {
        Publisher?.Dispose();
        await HandOverAsync();
        foreach (var answered in _replicas.ConvertAll(replica => replica.WaitForCallersAsync()))
            await answered;
        if (_runtime is not null)
            await _runtime.SaveAtStopAsync(Node, _replicas);
        _replicas.ForEach(replica => replica.Dispose());
        await Node.Files.RecordStopAsync(Node.Health.LongestWait);
        Node.Dispose();
    }

    private static async Task<MachineNode<TResult>> StartOnceAsync(
        StoreNodeOptions options, GroupMachines<TResult> machines, NodePlatform platform, RuntimeGuard? runtime,
        ILogger log, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var node = new MachineNode<TResult>(options.Server, platform, runtime);
        using var cancellation = cancellationToken.Register(node.Node.Dispose);
        try
        {
            await node.PrepareGroupsAsync(options);
            await node.StartGroupsAsync(options, machines, log);
            return node;
        }
        catch
        {
            node.Node.Dispose();
            await machines.ReleaseAsync();
            throw;
        }
    }

    /// <summary>
    /// Requires that the directory has exactly the wanted groups. A new member creates them all before any gets an
    /// entry, so that also holds after a crash.
    /// </summary>
    private async Task PrepareGroupsAsync(StoreNodeOptions options)
    {
        var firstStart = Options.Replica.FirstStart;
        var storage = await Node.OpenStorageAsync(firstStart);
        GroupId[] stored = [.. storage.Unopened.Order()];
        GroupId[] wanted = [.. Enumerable.Range(0, options.MachineGroups).Select(group => new GroupId(group))];
        if (stored.Any(storage.HasEntries) && !stored.SequenceEqual(wanted))
            throw new ForeignStorageException(
                options.Directory,
                $"its groups are {string.Join(", ", stored.Select(group => group.Value))}, but the program asks for "
                + $"groups: {wanted.Length}. Their number cannot change, and a restore needs a backup of each.");

        foreach (var group in wanted.Skip(1).Except(stored))
        {
            var blank = await storage.OpenGroupAsync(group, firstStart.IsAllowed ? FirstStart.Joins : firstStart);
            blank.Persister.Dispose();
            await storage.CloseGroupAsync(group, []);
        }
    }

    /// <summary>Group 0 comes first, because its guards keep other clusters away from all groups.</summary>
    private async Task StartGroupsAsync(StoreNodeOptions options, GroupMachines<TResult> machines, ILogger log)
    {
        for (var number = 0; number < options.MachineGroups; number++)
        {
            var group = new GroupId(number);
            var settings = Options.Replica with
            {
                RequireOwnData = async data =>
                {
                    await DataKind.RequireNoStoreAsync(options.Directory, data);
                    if (_runtime is not null)
                        await _runtime.RecordAsync(group, data);
                },
            };
            var machine = machines.Create(group, Node.Platform);
            var replica = await Node.StartOwnedGroupAsync(
                group, settings, machine, machines.Observer?.Invoke(group), createOwner: null);
            machines.Started?.Invoke(group, replica);
            _replicas.Add(replica);
            replica.Failed += options.Failed;
            var channels = Node.ChannelsOf(group);
            replica.Notices.Changed += channels.ForgetFormerMembers;
            _ = new ApplyLagMonitor(replica, channels, Node.Time, static () => false, TimeoutsOfStuckCall);
            if (group == GroupId.First)
                _gate.Open(Node, replica, options, log);
        }

        if (options.Plan is { } plan)
            Publisher = new MemberPublisher(Node, First, Options, plan, log);
    }
}
