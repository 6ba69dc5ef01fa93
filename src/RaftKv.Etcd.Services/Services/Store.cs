using RaftKv.Client;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The store as this member serves it. A Clerk inside the node finds the leader for writes and retries them safely.
/// Reads take a shorter way, see <see cref="LocalReads"/>.
/// </summary>
internal sealed class Store
{
    private readonly MemberState _member;
    private readonly List<Signal> _waitingForState = [];
    private readonly TimeSpan _heartbeatInterval;

    // The revision for which a wait has timed out.
    private long _givenUp;

    public Store(
        KvServer server, KvServerOptions node, NodePlatform platform, EtcdLimits limits, MemberState member,
        IClerkObserver? observer = null)
    {
        (Platform, Limits, _member) = (platform, limits, member);
        Node = server.Node;
        Replica = server.Replica;
        StateMachine = server.StateMachine;
        Settings = server.Settings;
        Gate = server.Reads;
        Watches = server.Watches;
        _heartbeatInterval = node.Replica.Raft.HeartbeatInterval;
        Identity = new ClusterIdentity(node.ClusterId, Replica.Raft);
        Reads = new LocalReads(
            Replica, StateMachine, Settings, server.ExecuteInNodeAsync, platform, limits.RequestTimeout, member);
        Clerk = Clerk.InNode(
            platform,
            new ClerkOptions
            {
                Endpoints = [node.Address],
                ClusterId = node.ClusterId,
                Founding = () => Node.Founding,
                IsEtcdApi = true,
                Observer = observer,
                LocalProgress = () => RequestStates.At(Replica),
                AttemptTimeout = AttemptTimeout,
                Incarnation = () => Node.Incarnation,
                OperationTimeout = limits.RequestTimeout,
                // etcd waits so long for any request. Without progress, this member gives up earlier.
                AdvancingTimeout = limits.RequestTimeout + (2 * node.Replica.Raft.ElectionTimeout),
                // A large result does not travel back from the leader. This member makes it when it applies the write.
                Sending = static write => write.Request.Views?.Await(write),
                Reads = new ReadOptions { Servers = [node.Address] },
                Rpc = node.Rpc with { MaxRequestsInFlight = 64 * 1024 },
            },
            node.Address,
            server.ExecuteAsync);
        Settings.AddEtcdApi(Identity.Of);
        server.StateMachine.Applied += (_, _, _) => OnChange();
        server.StateMachine.Restored += OnChange;
        server.Replica.Notices.LeaderFound += () => FollowLeader(node.Address);
    }

    public RaftNode Node { get; }

    public Replica<KvResult> Replica { get; }

    public KvStateMachine StateMachine { get; }

    /// <summary>Has the limits of the store, which differ from the <see cref="Limits"/> of the API.</summary>
    public LiveSettings Settings { get; }

    /// <summary>Admits each slice of a read.</summary>
    public ReadGate Gate { get; }

    /// <summary>Wakes the calls that wait for changes.</summary>
    public WaitingWatches Watches { get; }

    public EventMessages Events { get; } = new();

    public TurnBudget Turns => StateMachine.Turns;

    /// <summary>The node's platform.</summary>
    public NodePlatform Platform { get; }

    /// <summary>The limits of the API.</summary>
    public EtcdLimits Limits { get; }

    /// <summary>How long this member waits for the answer of another one: as long as a health check does.</summary>
    public TimeSpan AttemptTimeout => Node.Health.LongestWait;

    /// <summary>The reads, and the read barrier.</summary>
    public LocalReads Reads { get; }

    /// <inheritdoc cref="MemberState.Mover"/>
    public ClientMover Mover => _member.Mover;

    /// <inheritdoc cref="MemberState.IsStopping"/>
    public bool IsStopping => _member.IsStopping;

    /// <summary>The Clerk inside the node.</summary>
    public Clerk Clerk { get; }

    /// <summary>The ids of the cluster and its members.</summary>
    public ClusterIdentity Identity { get; }

    /// <summary>The revision up to which this member has applied the log.</summary>
    public long Revision => StateMachine.Revision;

    /// <summary>
    /// The latest revision in a header. The leader answers a follower's write before the follower has applied it.
    /// </summary>
    public long Answered { get; private set; }

    /// <summary>Creates the header of a response at this member's revision.</summary>
    public ResponseHeader Header() => Header(Revision);

    /// <summary>Creates the header of a response.</summary>
    public ResponseHeader Header(long revision)
    {
        Answered = Math.Max(Answered, revision);
        return new()
        {
            ClusterId = Identity.Cluster,
            MemberId = Identity.Self,
            // An empty store has revision 1, even before its history has begun.
            Revision = Math.Max(revision, 1),
            RaftTerm = (ulong)Replica.Raft.Term.Value,
        };
    }

    /// <summary>
    /// Waits until this member has applied the writes that it has answered, as a member of etcd always has. A member
    /// that is cut off gives up after a heartbeat interval.
    /// </summary>
    public async ValueTask CatchUpAsync()
    {
        if (Revision >= Answered || _givenUp == Answered)
            return;
        using var patience = new CancellationTokenSource(_heartbeatInterval, Platform.Time);
        try
        {
            await ReachAsync(Answered, patience.Token);
        }
        catch (OperationCanceledException)
        {
            _givenUp = Answered;
        }
    }

    /// <summary>Waits until this member has applied a revision.</summary>
    public ValueTask ReachAsync(long revision, CancellationToken cancellationToken) =>
        WaitUntilAsync(() => Revision >= revision, cancellationToken);

    /// <summary>Waits until this member's state meets a condition.</summary>
    public async ValueTask WaitUntilAsync(Func<bool> holds, CancellationToken cancellationToken)
    {
        if (holds())
            return;
        var changed = new Signal();
        _waitingForState.Add(changed);
        try
        {
            while (!holds())
                await changed.WaitAsync(cancellationToken);
        }
        finally
        {
            _waitingForState.Remove(changed);
        }
    }

    /// <summary>Sorts or converts the items of a result, as many in each turn of the loop as it has room for.</summary>
    /// <param name="items">The items.</param>
    /// <param name="step">Handles one item.</param>
    /// <param name="call">The call; <see langword="null"/> for work that several calls share.</param>
    public async ValueTask ForEachAsync<T>(IEnumerable<T> items, Action<T> step, Call? call)
    {
        const int StepWork = 6;
        var share = Turns.LongReads;
        var cancellationToken = call?.Cancellation ?? CancellationToken.None;
        foreach (var item in items)
        {
            if (!share.HasBudget)
                await share.WaitUnlessCancelledAsync(call?.Connection, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
            step(item);
            share.Spend(StepWork);
        }
    }

    /// <summary>Waits until a share has room, and the state is that of an applied entry. Then read at once.</summary>
    /// <exception cref="EtcdException">The node has stopped.</exception>
    public async ValueTask NextSliceAsync(TurnShare share, Call call)
    {
        var isReady = await Gate.NextSliceAsync(share, call, queue: null, call.Cancellation);
        call.Cancellation.ThrowIfCancellationRequested();
        if (!isReady)
            throw EtcdException.Stopped();
    }

    /// <summary>Waits until the store keeps history, and has raised its revision after a restore.</summary>
    public async ValueTask AwaitRevisionAsync(Call call)
    {
        if (StateMachine is not { HasHistory: true, AwaitsRevision: false })
            await WaitUntilAsync(() => StateMachine is { HasHistory: true, AwaitsRevision: false }, call.Cancellation);
    }

    /// <summary>Reads a slice of this member's state, once it has history and is that of an applied entry.</summary>
    /// <param name="read">Reads until the slice is over.</param>
    /// <param name="call">The call.</param>
    /// <param name="share">The share of the turn that pays; <see langword="null"/>: that of long reads.</param>
    /// <exception cref="EtcdException">The node has stopped, or its disk hangs.</exception>
    public async ValueTask<T> ReadStateAsync<T>(Func<T> read, Call call, TurnShare? share = null)
    {
        share ??= Turns.LongReads;
        await AwaitRevisionAsync(call);
        while (!await Gate.Loads.TryLoadAsync(call.Cold, call, call.Cancellation))
        {
            call.Cancellation.ThrowIfCancellationRequested();
            if (Replica.IsStopped)
                throw EtcdException.Stopped();
            // Only a watch can go on at another member. All else takes as long as its client waits.
            if (share == Turns.Watches && Replica.Raft.Configuration.Members.Count > 1)
                throw Failures.TimedOut();
            await Task.Delay(_heartbeatInterval, Platform.Time, call.Cancellation);
        }

        await NextSliceAsync(share, call);
        try
        {
            using var slice = share.BeginSlice();
            using var cold = call.Cold.Enter(StateMachine.State);
            return read();
        }
        catch (IOException fault)
        {
            // A value could not be read from the disk.
            Replica.Fail(fault);
            throw EtcdException.Stopped();
        }
    }

    /// <summary>Waits for the Clerk, and words its failure for etcd's clients.</summary>
    /// <exception cref="EtcdException">The cluster refused the request, or there was no leader in time.</exception>
    public async ValueTask<T> AskAsync<T>(Task<T> answer, CancellationToken cancellationToken, KvRequest? write = null)
    {
        try
        {
            return await answer;
        }
        catch (ClerkException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
        catch (KvRejectedException) when (write?.Caller is Call { Denial: { } denial })
        {
            throw denial;
        }
        catch (ClerkException failure)
        {
            throw Failures.Of(failure, _member.HasLeader);
        }
        catch (ObjectDisposedException)
        {
            throw EtcdException.Stopped();
        }
        finally
        {
            // As in etcd, a write that times out is a failed proposal of this member. A refusal is a result.
            var hasResult = answer.IsCompletedSuccessfully || answer.Exception?.InnerException is KvRejectedException;
            if (write is not null && !hasResult)
                Replica.Proposals.CountFailed();
        }
    }

    /// <summary>Executes a request whose result is small, or is not for the client.</summary>
    /// <exception cref="EtcdException">See <see cref="AskAsync"/>.</exception>
    public ValueTask<KvResult> ExecuteAsync(KvRequest request, CancellationToken cancellationToken)
    {
        request = OfEtcd(request);
        return LocalReads.Includes(request)
            ? Reads.ReadAsync(request, ReadConsistency.ReadIndex, call: null, cancellationToken)
            : AskAsync(Clerk.ExecuteAsync(request, cancellationToken).AsTask(), cancellationToken, write: request);
    }

    /// <summary>Executes a request whose result goes to the client. It waits for room for that result first.</summary>
    /// <param name="request">The request.</param>
    /// <param name="call">The call.</param>
    /// <param name="isSerializable">Whether a read may show an earlier state.</param>
    /// <exception cref="EtcdException">See <see cref="AskAsync"/>.</exception>
    public ValueTask<KvResult> AnswerAsync(KvRequest request, Call call, bool isSerializable = false)
    {
        if (LocalReads.Includes(request))
        {
            var consistency = isSerializable ? ReadConsistency.Stale : ReadConsistency.ReadIndex;
            return Reads.ReadAsync(OfEtcd(request), consistency, call, call.Cancellation);
        }

        return call.MayMove && !Mover.Admits(MemberNeed.Leader)
            ? HoldAndWriteAsync(request, call)
            : WriteAsync(request, call);
    }

    /// <summary>Reads for a call that must stay here. While this member is behind, the leader answers.</summary>
    public ValueTask<KvResult> ReadForWaiterAsync(KvRequest request, CancellationToken cancellationToken = default) =>
        Mover.Serves
            ? Clerk.ExecuteAsync(OfEtcd(request), cancellationToken)
            : Clerk.ReadAsync(OfEtcd(request), ReadOptions.Default, cancellationToken);

    /// <summary>Whether such a call goes on after a read has timed out.</summary>
    public bool KeepsWaiting(Call call) => !call.RequiresLeader || (!Mover.Serves && _member.HasLeader);

    private static KvRequest OfEtcd(KvRequest request) => request.IsOfEtcd ? request : request with { IsOfEtcd = true };

    private async ValueTask<KvResult> HoldAndWriteAsync(KvRequest request, Call call)
    {
        await Mover.RequireAsync(MemberNeed.Leader, call);
        return await WriteAsync(request, call);
    }

    private ValueTask<KvResult> WriteAsync(KvRequest request, Call call)
    {
        call.MayMove = false;
        return request.MayFind ? ReserveAndWriteAsync(request, call) : ExecuteAsync(request, call.Cancellation);
    }

    private async ValueTask<KvResult> ReserveAndWriteAsync(KvRequest request, Call call)
    {
        var size = AnswerSize.OfWrite(request, StateMachine, Settings.Limits);
        await call.ReserveAsync(size);
        call.Cancellation.ThrowIfCancellationRequested();
        // A long result arrives even if the caller has gone, so its room must not pass to the next write before that.
        var isLong = size.Least > MemoryAccount.SmallBytes;
        return await ExecuteAsync(request, isLong ? CancellationToken.None : call.Cancellation);
    }

    /// <summary>Keeps writes from waiting for a leader that hangs and has been replaced.</summary>
    private void FollowLeader(string self)
    {
        var raft = Replica.Raft;
        if ((raft.Leader == raft.Id ? self : Node.Links.AddressOf(raft.Leader, raft.Configuration)) is { } at)
            Clerk.Follow(raft.Term, at);
    }

    private void OnChange() => _waitingForState.ForEach(changed => changed.Set());
}
