using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// A node with any number of Raft groups. All groups share one log, one flush, one connection to each other node and
/// one loop. Use it on this loop only.
/// </summary>
/// <remarks>
/// The node listens from the beginning, and reads its data when the first group starts. Until a group has started,
/// requests for it are rejected, so that clients try another node.
/// </remarks>
public sealed class RaftNode : IDisposable
{
    // PeerLinks sends the messages of all groups, and ConsensusService brings them to the MessageGate, which keeps
    // strangers out. AdministrationService answers the operator.
    private readonly RaftNodeOptions _options;
    private readonly NodePlatform _platform;
    private readonly OutageWarnings _outages;
    private readonly Dictionary<GroupId, IReplica> _groups = [];
    private readonly Dictionary<GroupId, Task> _stopping = [];
    private readonly TurnMemory _turnMemory = new();
    private readonly NodeIdentity _identity;
    private readonly PeerAdmission _peers;
    private readonly NodeBudget _budget;
    private readonly GroupFounding _founding;
    private readonly CommandExchange _commands;
    private Task<NodeStorage>? _storage;
    private LeaderBalance? _balance;
    private bool _disposed;

    /// <summary>Starts to listen at the node's address.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public RaftNode(RaftNodeOptions options, NodePlatform platform)
        : this(options, platform, NamesNoCluster)
    {
    }

    internal RaftNode(RaftNodeOptions options, NodePlatform platform, JoinGuard mayJoin)
    {
        options.Validate();
        _budget = new NodeBudget(options, platform, _groups.Values);
        options = options with { Rpc = _budget.Fit(options.Rpc) };
        (_options, _platform) = (options, platform);
        Files = new NodeDirectory(options, platform, () => Groups.Select(Find).OfType<IReplica>());
        _identity = new NodeIdentity(_groups.Values, mayJoin);
        _peers = new PeerAdmission(options, _groups.Values);
        _founding = new GroupFounding(options, platform, _identity, _groups.Values);
        Incarnations = new NodeIncarnation(options, _identity, platform with { Disk = Disk });
        Clients = new NodeAccess(options.Permissions);
        var roles = new PeerRoles(_groups, options.NodeOf);
        var self = new RpcIdentity(options.ClusterId, options.Id, options.Address)
        {
            MemoryBytes = Memory.LimitBytes,
            StartedAt = platform.Time.GetUtcNow().UtcTicks,
            Versions = options.Versions,
            LeastProtocol = () => _peers.LeastProtocol,
            WhyRefuseServer = _peers.WhyRefuse,
            NeedsServer = roles.IsNeeded,
            IsSharded = options.NodesReturn,
            HasOwnStateMachine = options.HasOwnStateMachine,
            Incarnation = () => Incarnation,
        };
        Links = new PeerLinks(platform, self, options.Rpc, () => Founding, options.NodeOf)
        {
            Follows = roles.IsLeader,
            Gone = (node, address) => roles.ReportGone(node, address, Links!),
        };
        Callers = new CallerCheck(Clients);
        RefusedServers = new RefusedServers(platform.Time);
        Rpc = new RpcServer(platform, self, options.ListenAddress ?? options.Address, options.Rpc)
        {
            Founding = () => _identity.Required,
            IsMember = roles.IsMember,
            Refused = RefusedServers.Add,
            Welcomed = peer =>
            {
                RefusedServers.Forget(peer.From, peer.Address);
                Links.DialledIn(peer);
            },
        };
        Rpc.Accepted.CountIn(Memory);
        Health = new NodeHealth(this);
        _outages = new OutageWarnings(platform, Links);
        Others = new NodeColumns(platform.Time, options.NodeOf, Links.HasLinkTo);
        Heap = new HeapMonitor(options, Memory, Others, Links, platform);
        Register(ServiceId.FullHeap, Heap);
        Space = new DiskManager(
            options.Id, _groups, options.NodeOf, Others, Files.Account, Links, platform, options.NodesReturn);
        Register(ServiceId.Reports, Space);
        Audit = new AuditLog(platform);
        var busy = new BusyLinks(_groups, Links, platform.Time, options.NodeOf);
        Register(ServiceId.Arrivals, busy);
        _commands = new CommandExchange(_groups, Links, Incarnations, platform.Entropy);
        Register(ServiceId.Commands, _commands);
        var gate = new MessageGate(_groups, _identity, Incarnations, _peers, Links);
        Register(ServiceId.Consensus, new ConsensusService(options.Id, gate.Receive, options.NodeOf)
        { Links = Links, Nodes = Others, BusyLinks = busy });
        Register(ServiceId.Administration, new AdministrationService(this, self));
    }

    /// <summary>The running groups, in order of their numbers.</summary>
    public IReadOnlyList<GroupId> Groups => [.. _groups.Keys.Order()];

    /// <summary>
    /// The fingerprint of the cluster, see <see cref="Configuration.Founding"/>; 0 until a group of this node knows it.
    /// All nodes of a cluster have the same. A node takes it from the first group that it has founded or joined.
    /// </summary>
    public ulong Founding => _identity.Stored;

    /// <summary>The guard of a node that a program builds itself. Its options name no members to compare.</summary>
    internal static JoinGuard NamesNoCluster { get; } = static (_, _, _) => true;

    /// <summary>See <see cref="ClusterIncarnation.Id"/>.</summary>
    internal ulong Incarnation => Incarnations.Id;

    /// <inheritdoc cref="ClusterIncarnation.IsDecidedDurably"/>
    internal bool HasEnteredCluster => Incarnations.OfFirstGroup?.IsDecidedDurably ?? true;

    internal NodeIncarnation Incarnations { get; }

    internal NodeIdentity Identity => _identity;

    internal RaftNodeOptions Options => _options;

    internal MemoryAccount Memory => _budget.Account;

    internal Dictionary<GroupId, IReplica>.ValueCollection Replicas => _groups.Values;

    internal int GroupCount => _groups.Count;

    internal int LedGroupCount => _groups.Values.Count(replica => replica.Raft.Role == Role.Leader);

    internal NodePlatform Platform => _platform;

    internal TimeProvider Time => _platform.Time;

    /// <summary>The node's directory. It fails when the node has stopped.</summary>
    internal IDisk Disk => Files.Disk;

    internal NodeDirectory Files { get; }

    internal NodeLoop Loop => _platform.Loop;

    /// <summary>The permissions of clients; <see langword="null"/>: the users that a store has apply.</summary>
    public IClientAccess? Access { get => Clients.Chosen; set => Clients.Own = value; }

    internal NodeAccess Clients { get; }

    internal CallerCheck Callers { get; }

    internal bool HasEtcdApi { get; set; }

    internal RpcServer Rpc { get; }

    internal PeerLinks Links { get; }

    internal PeerAdmission Peers => _peers;

    /// <summary>The identity with which this node asks other members. Other clusters of the name refuse it.</summary>
    internal RpcIdentity AsClient => new(_options.ClusterId, NodeId.None)
    {
        PresentFounding = () => Founding,
        Incarnation = () => Incarnation,
        IsInMember = true,
    };

    internal NodeHealth Health { get; }

    internal HeapMonitor Heap { get; }

    internal DiskManager Space { get; }

    /// <summary>Keeps the facts about the other nodes.</summary>
    internal NodeColumns Others { get; }

    internal AuditLog Audit { get; }

    /// <summary>Servers that tried to connect but belong to another cluster.</summary>
    internal RefusedServers RefusedServers { get; }

    /// <summary>Whether the node will stop soon. Then its status has the lowest election priority.</summary>
    internal bool IsLeaving { get; set; }

    /// <summary>The time of the last backup of any group, in seconds since 1970; 0: none since the start.</summary>
    internal long LastBackupSeconds { get; private set; }

    /// <summary>Records that a client has read a backup to its end.</summary>
    internal void NoteBackup() => LastBackupSeconds = Time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>How many bytes the node has written to its log and to snapshots.</summary>
    internal (long Log, long Snapshots) BytesWritten => (Files.Meter.LogBytesWritten, Files.Meter.SnapshotBytesWritten);

    /// <summary>How much of its data a starting node has read, and the length of all of it.</summary>
    internal (long Read, long All) StartProgress => (Files.Meter.BytesRead, Files.Meter.BytesToRead);

    /// <summary>
    /// Founds a cluster. Call this once on each of the first members, before its first start. It writes the first
    /// configuration to the empty disk. After that, missing data is an error (<see cref="FirstStart.Refused"/>).
    /// Existing data does not change. If the call fails, the disk has nothing with which a node would start.
    /// </summary>
    /// <param name="clusterId">The cluster's name.</param>
    /// <param name="self">The member.</param>
    /// <param name="founders">The first members. All of them must get the same configuration.</param>
    /// <param name="storage">Settings of the log.</param>
    /// <param name="disk">The member's disk. Use it on its loop.</param>
    /// <param name="shards">The number of shards; 0: none. Each shard is a group of its own.</param>
    /// <exception cref="IOException">The disk fails, or contains the data of another node or cluster.</exception>
    public static Task FoundAsync(
        string clusterId, NodeId self, Configuration founders, StorageOptions storage, IDisk disk, int shards = 0) =>
        ClusterFounding.WriteAsync(clusterId, self, founders, storage, disk, shards, groups: shards + 1);

    /// <summary>
    /// Adds a service of your own to the node. It shares the node's address and connections. Clients call it with a
    /// <see cref="Client.ServiceClient"/>.
    /// </summary>
    /// <param name="service">Its number, at least <see cref="ServiceId.FirstFree"/>.</param>
    /// <param name="answer">Answers the requests. If it throws, only that call fails.</param>
    /// <exception cref="ArgumentException">The number is reserved.</exception>
    public void Serve(ServiceId service, AnswerRequest answer)
    {
        if (service.Value < ServiceId.FirstFree)
            throw new ArgumentException($"Service {service.Value} is reserved; use {ServiceId.FirstFree} or more.");
        Register(service, new BytesService(answer, _platform));
    }

    /// <summary>Recovers a group from the disk and starts to participate in it.</summary>
    /// <param name="group">The number of the group.</param>
    /// <param name="options">Settings of the replica.</param>
    /// <param name="machine">The group's state machine in its initial state.</param>
    /// <param name="observer">Observes the replica; may be <see langword="null"/>.</param>
    /// <exception cref="ArgumentException">A setting is out of range, or founders would split the cluster.</exception>
    /// <exception cref="InvalidOperationException">The group is running, or was just deleted.</exception>
    /// <exception cref="IOException">
    /// The disk cannot be read, is damaged, belongs to another node or cluster, or has unexpectedly no data of the
    /// group.
    /// </exception>
    public Task<Replica<TResult>> StartGroupAsync<TResult>(
        GroupId group, ReplicaOptions options, IStateMachine<TResult> machine, ReplicaObserver? observer = null) =>
        StartOwnedGroupAsync(group, options, new LoopMachine<TResult>(machine), observer, createOwner: null);

    /// <summary>Starts a group. Its replica runs for an <see cref="IReplicaOwner"/>, or for a user's machine.</summary>
    internal async Task<Replica<TResult>> StartOwnedGroupAsync<TResult>(
        GroupId group, ReplicaOptions options, IReplicaMachine<TResult> machine, ReplicaObserver? observer,
        Func<Replica<TResult>, IReplicaOwner>? createOwner)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        _options.ValidateGroup(group, options);
        if (_groups.ContainsKey(group))
            throw new InvalidOperationException($"{group} is running.");
        Links.LimitConnectTimeout(options.Raft.ElectionTimeout);
        Health.AllowFor(options.Raft.ElectionTimeout);
        var storage = await OpenStorageAsync(options.FirstStart);
        var stored = _options.StoredAs(group, options.Raft.Id);
        var isFirst = group == GroupId.First;
        await _identity.BeforeStartAsync(storage, stored);
        var founds = options.FirstStart.Configuration is not null;
        var hasRun = storage.HasEntries(stored);
        if (founds && !hasRun)
        {
            _founding.RequireUnused(stored, options);
            await _founding.RequireOneClusterAsync(storage, group, options);
        }

        if (!hasRun && options.FirstStart.Configuration?.Founding != Founding)
            await _identity.KeepAsync();
        options = _budget.Fit(options, hasOwner: createOwner is not null);
        var recovered = await storage.OpenGroupAsync(stored, options.FirstStart);
        Replica<TResult>? replica = null;
        var name = isFirst ? $"{_options.Id}" : $"{_options.Id} in {group}";
        var peers = NodePeers.Of(this, _commands, group, () => replica!.Raft.Configuration);
        try
        {
            replica = await ReplicaStart.RunAsync(
                name, options, recovered, _platform, machine, _turnMemory, peers, observer, createOwner);
        }
        catch when (!_disposed && storage.Failure is null)
        {
            // The next start on this node must find the data again.
            await storage.CloseGroupAsync(stored, recovered.State.Entries);
            throw;
        }

        if (_disposed)
        {
            replica.Dispose();
            ObjectDisposedException.ThrowIf(_disposed, this);
        }

        _groups.Add(group, replica);
        _identity.Started(replica);
        Files.Guard(replica);
        Space.Start(options.Raft.ElectionTimeout);
        replica.Notices.Changed += () => _outages.Update(group, replica);
        if (isFirst)
            Incarnations.Attach(replica, new(replica, ChannelsOf(group), Incarnations, _options, _platform));
        if (!replica.Raft.IsBlank && !(isFirst && Incarnations.IsAsking))
            ((IReplica)replica).Gone(NodeId.None);
        Links.DialVotersIfLearner(replica.Raft);
        if (_groups.Count > 1 && _options.SpreadLeaders)
            _balance ??= new LeaderBalance(_groups, Time, _options.NodeOf, ChannelsOf);
        return replica;
    }

    /// <summary>Creates the way to ask the other members of a group.</summary>
    internal MemberChannels ChannelsOf(GroupId group) => new(group, _groups, Links, _options, () => AsClient);

    /// <summary>Creates the responses that send the clients of a replica to its leader.</summary>
    internal Referral ReferralOf(IReplica replica) => new(replica, Links, _groups);

    /// <summary>Stops a group. Its data stays, and the group can start again.</summary>
    /// <exception cref="IOException">The disk fails. Then the node must stop.</exception>
    public Task StopGroupAsync(GroupId group)
    {
        if (_stopping.TryGetValue(group, out var stop))
            return stop;
        if (!_groups.TryGetValue(group, out var replica))
            return Task.CompletedTask;
        stop = CloseGroupAsync(group, replica);
        _stopping.Add(group, stop);
        Rpc.Remove(group);
        replica.Dispose();
        _outages.Update(group, replica);
        return stop;
    }

    /// <summary>
    /// Stops a group and deletes its data from this node. Do this on a node that is no longer a member of the group, or
    /// on all nodes if nobody needs the group any more. A member that forgets its votes could vote twice. Until its
    /// restart, the node refuses to found a group with the same number, which would take late messages of the old one.
    /// </summary>
    /// <exception cref="IOException">The disk fails. Then the node must stop.</exception>
    public async Task DeleteGroupAsync(GroupId group)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        var stored = Find(group) is { } replica ? _options.StoredAs(group, replica.Raft.Id) : group;
        await StopGroupAsync(group);
        var storage = await OpenStorageAsync(FirstStart.Refused);
        _founding.NoteDeleted(stored, storage);
        if (group == GroupId.First)
            await Incarnations.OutliveFirstGroupAsync();
        await _identity.KeepAsync();
        await storage.DeleteGroupAsync(stored);
        if (_groups.Count > 0 || storage.Unopened.Count > 0)
        {
            // A full disk may have room for it only now.
            await _identity.KeepAsync();
            return;
        }

        await _identity.ForgetAsync();
        await Incarnations.ForgetAsync();
    }

    /// <summary>The replicas whose data is on the disk, and which are not running.</summary>
    internal async Task<IReadOnlyList<(GroupId Group, NodeId Replica)>> FindStoppedAsync() =>
    [
        .. (await OpenStorageAsync(FirstStart.Refused)).Unopened.Select(
            stored => _options.NodesReturn ? ReplicaId.FromStored(stored, _options.Id) : (stored, _options.Id)),
    ];

    /// <summary>Stops all groups and closes the log and the connections. Waiting callers get "unknown".</summary>
    public void Dispose()
    {
        if (_disposed)
            return;
        _disposed = true;
        _balance?.Dispose();
        foreach (var group in Groups)
            _groups[group].Dispose();
        Rpc.Dispose();
        Links.Dispose();
        Health.Dispose();
        Heap.Dispose();
        Space.Dispose();
        _outages.Dispose();
        Files.Dispose();
        _budget.Dispose();
    }

    /// <summary>The replica of a group; <see langword="null"/> if it is not running.</summary>
    internal IReplica? Find(GroupId group) => _groups.GetValueOrDefault(group);

    /// <summary>Registers a service for all groups.</summary>
    internal void Register(ServiceId service, IRpcService handler) =>
        Rpc.Register(new Route(service, Route.AnyGroup), handler);

    /// <summary>Hands the log of a replica that has stopped back to the storage.</summary>
    private async Task CloseGroupAsync(GroupId group, IReplica replica)
    {
        // A callback of the replica may be the caller. Its turn must end before the group can start again.
        await Task.Yield();
        await replica.Owner.WaitForCallsAsync();
        var log = replica.Raft.Log;
        var entries = new List<LogEntry>();
        for (var index = log.FirstIndex; index <= log.LastIndex; index = index.Next)
            entries.Add(log[index]);
        try
        {
            await (await _storage!).CloseGroupAsync(_options.StoredAs(group, replica.Raft.Id), entries);
            if (group == GroupId.First)
                await Incarnations.TakeBackAsync();
        }
        catch (ObjectDisposedException) when (_disposed)
        {
            // The whole node has stopped meanwhile, and reads the log from the disk when it starts again.
            return;
        }

        _groups.Remove(group);
        _stopping.Remove(group);
    }

    /// <summary>Reads the log, unless an earlier call has done so.</summary>
    internal async Task<NodeStorage> OpenStorageAsync(FirstStart firstStart)
    {
        _storage ??= OpenAsync();
        return await _storage;

        async Task<NodeStorage> OpenAsync()
        {
            var storage = await Files.OpenAsync(firstStart);
            await _identity.OpenedAsync(storage, await Incarnations.ReadAsync(), hasShards: _options.NodesReturn);
            return storage;
        }
    }
}
