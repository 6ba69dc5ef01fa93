using RaftKv.Client;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Services;
using RaftKv.Etcd.Snapshots;
using RaftKv.Etcd.Users;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Etcd;

/// <summary>
/// All services of the etcd API on one member. Create and use it on the node's loop. A real node serves it with
/// Kestrel, and the simulator over its own network.
/// </summary>
internal sealed class EtcdServices : IDisposable
{
    private readonly MemberState _member;
    private readonly Store _store;
    private readonly OtherMembers _others;
    private readonly UserRules _rules;
    private readonly UserDirectory _users;
    private readonly MemberRules _memberRules;
    private readonly EndingQueue _endings;
    private readonly ExitQueue _answers;
    private readonly ExitQueue _events;
    private readonly Dictionary<string, (Method Method, CallSetup Setup)> _byPath;

    /// <param name="server">The node's key-value server.</param>
    /// <param name="node">The options of that server.</param>
    /// <param name="platform">The node's platform.</param>
    /// <param name="limits">The limits of the API.</param>
    /// <param name="hasher">Hashes passwords off the loop.</param>
    /// <param name="url">Where clients reach this member.</param>
    /// <param name="observer">Sees the requests of the member's own Clerk; <see langword="null"/>: nobody does.</param>
    public EtcdServices(
        KvServer server, KvServerOptions node, NodePlatform platform, EtcdLimits limits, IPasswordHasher hasher,
        string url = "", IClerkObserver? observer = null)
    {
        var log = platform.Logging.CreateLogger("RaftKv.Etcd");
        _member = new MemberState(server.Replica, server.Node.Time, node.Replica.Raft.ElectionTimeout)
        {
            Removal = server.Removal,
        };
        _store = new Store(server, node, platform, limits, _member, observer);
        _endings = new EndingQueue(server.Turns.Watches);
        var memory = new ExitMemory(server.Node.Memory, server.Evictor, server.Node.Rpc.RefusalCounts, limits);
        _answers = new ExitQueue(MemoryUse.Answers, memory, platform, node.Rpc.StallTimeout, limits);
        _events = new ExitQueue(MemoryUse.Events, memory, platform, node.Rpc.StallTimeout, limits);
        _others = new OtherMembers(_store, url);
        _rules = server.GuardNode();
        server.Node.Callers.MatchesPassword = hasher.MatchesAsync;
        _users = new UserDirectory(_rules, _store, _others);
        _memberRules = new MemberRules(_store, _rules);
        var access = new CallAccess(_store, _rules);
        var leases = new LeaseService(_store, access, _member.Ended);
        var queue = new WaitingQueue(_store, leases, access);
        var peers = new PeerUrls(platform.UsesTls, platform.RequireAddress);
        var cluster = new ClusterService(_store, _others, peers, _memberRules);
        Methods =
        [
            .. new KeyService(_store, access, _memberRules).Methods,
            .. new WatchService(_store, access, Watches).Methods,
            .. leases.Methods,
            .. new LockService(_store, queue).Methods,
            .. new ElectionService(_store, queue, access).Methods,
            .. cluster.Methods,
            .. new MaintenanceService(_store, cluster, _memberRules, server.Disk, server.Versions).Methods,
            new SnapshotService(_store, log).Method,
            .. new AuthService(_store, _users, hasher).Methods,
        ];
        _byPath = Methods.ToDictionary(method => method.Path, method => (method, SetupOf(method)));
    }

    /// <inheritdoc cref="MemberState.Removed"/>
    public event Action? Removed
    {
        add => _member.Removed += value;
        remove => _member.Removed -= value;
    }

    /// <summary>The numbers of the open watches. Any thread may read them.</summary>
    public WatchCounts Watches { get; } = new();

    /// <summary>All methods. Any thread may read them.</summary>
    public IReadOnlyList<Method> Methods { get; }

    /// <summary>The ids of the cluster and its members.</summary>
    public ClusterIdentity Identity => _store.Identity;

    /// <summary>The account of the node's memory. Any thread may use it.</summary>
    public MemoryAccount Memory => _store.Node.Memory;

    /// <summary>The node's refusals. Any thread may use them.</summary>
    public RefusalCounts Refusals => _store.Node.Rpc.RefusalCounts;

    /// <inheritdoc cref="UserDirectory.Changes"/>
    public int ChangesOfUsers => _users.Changes;

    /// <summary>Admits the responses of all calls but watches.</summary>
    public ExitQueue Answers => _answers;

    /// <summary>Admits the responses of watches.</summary>
    public ExitQueue Events => _events;

    /// <summary>Answers the reads of all calls.</summary>
    public LocalReads Reads => _store.Reads;

    /// <summary>Asks the other members.</summary>
    public OtherMembers Others => _others;

    /// <summary>Finds a method by the path of its gRPC call.</summary>
    public Method? Find(string path) => _byPath.GetValueOrDefault(path).Method;

    /// <summary>Runs a call to its end. It throws only if the services have a bug.</summary>
    /// <returns>Why the call failed; <see langword="null"/> if it succeeded.</returns>
    public Task<EtcdException?> RunAsync(string path, Call call)
    {
        if (!_byPath.TryGetValue(path, out var found))
            return Refuse(EtcdException.UnknownMethod(path));
        if (_member.Ended.IsCancellationRequested)
            return Refuse(EtcdException.Stopped());
        if (call.RequiresLeader && _member.LacksLeaderFor(found.Method.Needs))
            return Refuse(EtcdException.NoLeader());
        call.Begin(found.Setup);
        return found.Method.Waits ? RunWaitingAsync(found.Method, call) : RunMethodAsync(found.Method, call);
    }

    /// <summary>Refuses new calls and ends those that wait, so that their clients go to another member.</summary>
    public void Stop() => _member.Dispose();

    /// <summary>Ends the remaining calls, and closes this member's sessions. Any thread may call it.</summary>
    public ValueTask CloseAsync() => _store.Clerk.DisposeAsync();

    /// <summary>Stops and closes, without waiting for the end.</summary>
    public void Dispose()
    {
        Stop();
        _answers.Dispose();
        _events.Dispose();
        _users.Dispose();
        _store.Reads.Dispose();
        _store.Clerk.Dispose();
    }

    private static Task<EtcdException?> Refuse(EtcdException reason) => Task.FromResult<EtcdException?>(reason);

    private CallSetup SetupOf(Method method) =>
        new(_users.Find, _endings, method.SendsEvents ? _events : _answers, method.IsStream);

    /// <summary>Runs a call without a time limit. It ends with the member or the caller's token.</summary>
    private async Task<EtcdException?> RunWaitingAsync(Method method, Call call)
    {
        using var onEnd = call.SendAwayOn(EtcdException.Stopped, _member.Ended);
        using var onTokensEnded = !string.IsNullOrEmpty(call.Token)
            ? call.SendAwayOn(Tokens.Invalid, _rules.TokensEnded)
            : default;
        return await RunMethodAsync(method, call);
    }

    private async Task<EtcdException?> RunMethodAsync(Method method, Call call)
    {
        call.Action = method.Action;
        var peer = call.Action is null ? null : call.Peer;
        EtcdException? failure = null;
        try
        {
            if (call.RequiresLeader && method.Needs != MemberNeed.Renewals)
                await _member.RequireLeaderAsync(method.Needs, call);
            if (!method.ServesOnLearner)
                _memberRules.RequireVoter();
            await _member.Mover.RequireAsync(_memberRules.NeedOf(method), call);
            using var onStall = method.Needs == MemberNeed.Progress
                ? call.SendAwayOn(EtcdException.Elsewhere, _member.Mover.Stalled)
                : default;
            using var onLoss = method is { Waits: true, IsStream: true } && call.RequiresLeader
                ? SendAwayWithoutLeader(method.Needs, call)
                : default;
            // A call that waits may propose one write after another.
            call.MayMove = method is { Needs: MemberNeed.FirstRead } or { Needs: MemberNeed.Leader, Waits: false };
            _memberRules.RequireFiles(method);
            if (_rules.Current is null && (!method.ServesAlone || _memberRules.NeedsLogin))
                await WaitForUsersAsync(call);
            if (method is { ReservesFirst: true, Waits: false })
                await call.ReserveAsync(AnswerSize.Unknown);
            await method.RunAsync(call);
            if (method.IsStream && call.Cancellation.IsCancellationRequested)
                failure = call.Cancelled;
            else
                await call.FinishAsync();
        }
        catch (EtcdException expected)
        {
            failure = expected;
        }
        catch (OperationCanceledException)
        {
            failure = call.Cancelled;
        }
        finally
        {
            call.Reserved?.Dispose();
        }

        if (peer is not null && call.Action is { } action)
            Audit(call, peer, action, failure);
        return failure;
    }

    private CancellationTokenRegistration SendAwayWithoutLeader(MemberNeed need, Call call) =>
        call.SendAwayOn(() => _member.ReasonOfLoss(need), _member.LeaderLost);

    private async Task WaitForUsersAsync(Call call)
    {
        using var onEnd = call.SendAwayOn(EtcdException.Stopped, _member.Ended);
        await _users.WaitUntilKnownAsync(call.Cancellation);
    }

    private void Audit(Call call, string peer, string action, EtcdException? failure)
    {
        var audit = _store.Node.Audit;
        var client = call.User is { } user ? $"{peer} as {user}" : peer;
        if (failure is null)
            audit.Succeeded(client, action);
        else if (call.IsUnrestricted)
            audit.Failed(client, action, $"{failure.Status}", failure.Message);
        else
            audit.Denied(client, action, $"{failure.Status}", failure.Message);
    }
}
