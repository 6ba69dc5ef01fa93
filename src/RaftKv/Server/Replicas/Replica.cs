using System.Runtime.ExceptionServices;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// One member of the cluster. It runs the consensus core, the storage and the state machine in a single-threaded loop.
/// Each turn passes all inputs to the core, gives the writes to the storage, sends messages, applies committed entries
/// and sets one timer.
/// </summary>
/// <remarks>
/// Use it on the loop of its platform only. Elsewhere, it throws <see cref="InvalidOperationException"/>.
/// </remarks>
public sealed partial class Replica<TResult> : IReplica, IReplicaLoop
{
    /// <summary>The approximate memory of a caller that waits for its result.</summary>
    private const int CallerBytes = 512;

    /// <summary>So many callers do not count, because a machine that keeps up may have them, too.</summary>
    private const int UsualCallers = 1_000;

    private static readonly ProposalOutcome<TResult> _machineBehind = new(
        ProposalStatus.Busy, default, NodeId.None, "the log grows faster than the state machine applies it");

    private static readonly ProposalOutcome<TResult> _machineWaits =
        new(ProposalStatus.Busy, default, NodeId.None, MachineDiskWait.Problem);

    private static readonly ProposalOutcome<TResult> _logTooLong = new(
        ProposalStatus.Busy, default, NodeId.None, "the log grows faster than snapshots are saved");

    private static readonly ProposalOutcome<TResult> _diskFull = new(
        ProposalStatus.Busy, default, NodeId.None, "the leader's disk is full");

    private static readonly Task<ReadOutcome> _ready = Task.FromResult(new ReadOutcome(ReadStatus.Ready, NodeId.None));

    private readonly ReplicaOptions _options;
    private readonly NodePlatform _platform;
    private readonly IReplicaMachine<TResult> _machine;
    private readonly Persister _persister;
    private readonly ReplicaObserver? _observer;
    private readonly ReplicaPeers _peers;
    private readonly Raft _raft;
    private readonly TurnMemory _memory;
    private readonly Effects _effects;
    private readonly PendingProposals<TResult> _pending;
    private readonly PendingReads _pendingReads = new();
    private readonly PendingTransfers _transfers = new();
    private readonly SnapshotInstaller<TResult> _installer;
    private readonly TurnMonitor _monitor;
    private readonly ReplicaInbox _inbox;
    private readonly CommitNotice _commitNotice;
    private readonly LeaderSilence _silence;
    private readonly CommitStall _stall;
    private bool _stopped;
    private string? _fault;

    internal Replica(
        string name, ReplicaOptions options, NodePlatform platform, IReplicaMachine<TResult> machine,
        Persister persister, RecoveredState recovered, TurnMemory memory, ReplicaPeers peers, ReplicaObserver? observer,
        Func<Replica<TResult>, IReplicaOwner>? createOwner)
    {
        (_options, _platform, _machine, _persister, _observer) = (options, platform, machine, persister, observer);
        _peers = peers;
        _memory = memory;
        _effects = memory.Effects;
        MaxCommandBytes = peers.MaxCommandBytes;
        Background = new BackgroundWork(platform.Loop, Fail);
        _pending = new PendingProposals<TResult>(Now);
        var logger = platform.Logging.CreateLogger("RaftKv.Replica");
        _monitor = new TurnMonitor(platform, options.Raft, logger);
        _raft = new Raft(options.Raft, recovered, platform.Entropy.Below, Now());
        Notices = new(name, _raft, options, logger, platform.Time, _monitor, peers, observer);
        if (createOwner is null)
            UserCommands = new(this, machine, peers, options.AcceptRefusedThroughEntry, platform.Time);
        var space = new SnapshotSpace(this, persister, () => machine.StateBytes);
        Spill = new(this, _raft, persister.Spill, options, Notices);
        Pacing = new(this, _raft, options, space, () => Snapshots!.IsSaving);
        Snapshots = new(this, _raft, machine, persister, options, Notices, Spill, space, Pacing, recovered.Snapshot);
        Backups = new(this, _raft, machine, persister, Snapshots, Notices, Now);
        SnapshotTransfers = new(this, _raft, persister, options, space, () => Disk!.CanFold);
        _installer = new(this, _raft, machine, persister, Snapshots);
        Storage = new(this, _raft, persister, Snapshots, Now, options.Raft.Sizes.MovedBytes);
        Disk = new(this, _raft, persister, space, Snapshots, SnapshotTransfers, Spill, Storage);
        Outbox = new(peers.Send, observer);
        _commitNotice = new(_raft);
        _silence = new(_raft, platform.Time, Now);
        _stall = new(_raft);
        Members = new(platform.Time, peers.Nodes ?? new(platform.Time, static id => id, hasLink: static _ => true));
        Leadership = new(this, peers, platform.Time);
        Condition = new(this, _raft, new(this, _raft, peers.Others, Now), new(_raft, peers.Others), Now);
        _inbox = new(platform, memory, Now, RunTurn);
        Applier = new(this, _raft, machine, _inbox, _monitor, peers, observer, options.SnapshotEveryEntries)
        {
            Applied = recovered.Snapshot.Index,
        };
        _persister.MoveWanted = Storage.PlanMove;
        // The owner's parts use the replica, so it comes last.
        Owner = createOwner?.Invoke(this) ?? machine.Owner;
        // The results come from this server's machine, so its proposals have no answer before the disk has space.
        machine.DiskWait?.Waits += _pending.Deposed;
        machine.DiskWait?.Waits += () => Leadership.TryHandOver(HandOverCause.MachineWaits);
        space.Loaded();
        persister.Account.Add(Disk);
        _inbox.WakeAt(_raft.NextDeadline);
    }

    /// <summary>
    /// Called once if the replica stops because of a fault: a violated invariant, a failed disk, or an exception of the
    /// state machine. An exception of the handler reaches the loop.
    /// </summary>
    public event Action<Exception>? Failed;

    /// <summary>Raised when the leader's snapshot has replaced the state, before the next entry is applied.</summary>
    internal event Action? SnapshotInstalled;

    /// <summary>Raised when the replica has stopped, with or without a fault.</summary>
    internal event Action? Ended;

    /// <summary>The consensus core, for status and checks.</summary>
    public Raft Raft => _raft;

    /// <summary>The last entry that the state machine has applied.</summary>
    public LogIndex Applied => Applier.Applied;

    /// <summary>How long the oldest write that is not durable yet has been waiting for the disk.</summary>
    public TimeSpan DiskDelay => TimeSpan.FromTicks(_raft.DiskDelay(Now()));

    /// <summary>The time that the core would get now.</summary>
    internal long Clock => Now();

    /// <inheritdoc cref="IReplicaLoop.State"/>
    internal StateTracker State { get; } = new();

    /// <inheritdoc cref="IReplicaLoop.Owner"/>
    internal IReplicaOwner Owner { get; }

    /// <inheritdoc cref="IReplicaLoop.Background"/>
    internal BackgroundWork Background { get; }

    internal ReplicaNotices Notices { get; }

    internal ReplicaCondition Condition { get; }

    internal LeadershipPolicy Leadership { get; }

    internal MemberTable Members { get; }

    /// <summary>The requests that wait for the end of a failover.</summary>
    internal HeldRequests NextLeader { get; } = new();

    /// <inheritdoc cref="IReplicaLoop.NextTurn"/>
    internal HeldRequests NextTurn { get; } = new();

    internal LogSpill Spill { get; }

    internal ReplicaSnapshots<TResult> Snapshots { get; }

    internal LogPacing Pacing { get; }

    internal ReplicaBackups<TResult> Backups { get; }

    internal SnapshotTransfers SnapshotTransfers { get; }

    internal ReplicaDisk<TResult> Disk { get; }

    internal ReplicaStorage<TResult> Storage { get; }

    internal ReplicaOutbox Outbox { get; }

    internal ReplicaApplier<TResult> Applier { get; }

    /// <summary>The spans of traced proposals; <see langword="null"/> until there is one.</summary>
    internal EntryTraces? Traces { get; private set; }

    internal PendingProposals<TResult> Proposals => _pending;

    internal int WaitingReads => _pendingReads.Count;

    /// <summary>Why this leader would answer any command with Busy; <see langword="null"/> if it would not.</summary>
    internal (RefusalCause Cause, string Text)? WhyBusy =>
        _raft.WhyBusy is { } text
            ? (_raft.Successor == NodeId.None ? RefusalCause.WriteQueue : RefusalCause.LeaderTransfer, text)
        : _raft.Role != Role.Leader || Overload is not { Reason: { } reason } ? null
        : (IsMachineBehind ? RefusalCause.ApplyLag
            : Disk.IsLogFull || Disk.Wait is not null ? RefusalCause.FullDisk
            : RefusalCause.WriteQueue, reason);

    internal ProposalOutcome<TResult>? Overload =>
        IsMachineBehind ? _machineBehind
        : WaitsForSnapshot ? _logTooLong
        : _raft.Role == Role.Leader && Disk.IsLogFull ? _diskFull : null;

    /// <summary>Whether unapplied commands and their callers fill the memory of the leader's log.</summary>
    private bool IsMachineBehind => Applied < _raft.CommitIndex && _machine.RunsOffLoop && _raft.Role == Role.Leader
        && Snapshots.LogBytes + (CallerBytes * Math.Max(0L, _pending.Count - UsualCallers)) >= _options.MaxLogBytes;

    private bool PacesProposals => Pacing.PacesCommands || !Pacing.Paced.IsEmpty;

    /// <summary>A full snapshot paces commands instead of refusing them, as long as their queue has room.</summary>
    private bool WaitsForSnapshot => PacesProposals ? Pacing.Paced.IsFull : Pacing.IsLogTooLong;

    /// <summary>The largest command that fits into a message. Tests lower it.</summary>
    internal int MaxCommandBytes { get; set; }

    IReplicaOwner IReplica.Owner => Owner;

    string? IReplica.Fault => _fault;

    LeaderSilence IReplica.Silence => _silence;

    TimeSpan IReplica.ElectionTimeout => _options.Raft.ElectionTimeout;

    IReadOnlyList<StateHash> IReplica.StateHashes => Applier.Hashes;

    /// <summary>Whether callers are waiting for the outcome of a proposal.</summary>
    public bool HasWaiting => _pending.Count > 0 || UserCommands?.Submissions.Count > 0;

    /// <summary>Whether the replica has stopped.</summary>
    public bool IsStopped => _stopped;

    /// <summary>
    /// Handles a message from a peer. Drops it if it has a command that the state machine cannot read, as if it were
    /// lost. Otherwise every server that applies the command would stop, and again at each start.
    /// </summary>
    public void Receive(in Message message)
    {
        Snapshots.CatchUp.Note(message);
        Condition.Note(message);
        if (_raft.IsFromStalledLeader(message) && _peers.WhyUnreachable(message.From) is not null)
        {
            _raft.NoteRefused(message, "that leader commits nothing, and no reply reaches it");
            return;
        }

        if (message.Kind == MessageKind.AppendEntries && !message.AppendEntries.Entries.IsEmpty)
        {
            if (!_raft.Accepts(message) || Pacing.RefusesEntries)
            {
                _raft.NoteRefused(message, Pacing.RefusesEntries ? "its log is full" : "it hears another leader");
                return;
            }

            if (Disk.Refuses(message.AppendEntries.Entries.Span))
            {
                _raft.NoteRefused(message, "its disk is full");
                return;
            }

            if (Owner.LackOfMemory is not null)
            {
                _raft.NoteRefused(message, "its heap is full");
                return;
            }

            if (DropsAsUnreadable(message))
                return;
        }

        _inbox.Add(Input.Received(message));
    }

    /// <summary>Queries the state machine linearizably, on the leader or on a follower.</summary>
    /// <returns>The answer. There is none without a leader, or if too many reads are waiting.</returns>
    public Task<(ReadOutcome Outcome, TResult? Answer)> QueryAsync(ReadOnlyMemory<byte> query) =>
        QueryOrCancelAsync(query, CancellationToken.None);

    /// <summary>Queries the state machine. An asynchronous one gets the token, and skips a cancelled query.</summary>
    internal Task<(ReadOutcome Outcome, TResult? Answer)> QueryOrCancelAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        _machine.QueryAsync(this, query, cancellationToken);

    /// <summary>
    /// Completes when the state machine can be queried for a linearizable read. Query it at once, on the loop.
    /// </summary>
    /// <param name="byLease">Whether the leader may confirm the read by its lease.</param>
    public Task<ReadOutcome> ReadAsync(bool byLease = false)
    {
        if (HasStopped())
            return Task.FromResult(new ReadOutcome(ReadStatus.NoLeader, NodeId.None));
        var number = _pendingReads.Register(out var outcome);
        _inbox.Add(Input.Read(number, byLease));
        Condition.NoteRead(outcome);
        return outcome;
    }

    /// <summary>
    /// Completes when the state machine can be queried for a stale read. That is at once, unless a snapshot is
    /// replacing the state or a long command is being applied.
    /// </summary>
    public Task<ReadOutcome> ReadStaleAsync() =>
        HasStopped() ? Task.FromResult(new ReadOutcome(ReadStatus.NoLeader, NodeId.None))
        : !State.IsConsistent ? _pendingReads.Wait()
        : _ready;

    /// <summary>Transfers leadership if this replica leads. Gives up when the successor makes no progress.</summary>
    /// <param name="target">The new leader; none: the leader chooses a voter.</param>
    public Task<TransferStatus> TransferAsync(NodeId target = default)
    {
        if (HasStopped())
            return Task.FromResult(TransferStatus.NotLeader);
        Moments.Reach(Moment.TransferBegins);
        var successor = target == NodeId.None ? Leadership.BestSuccessor : target;
        _inbox.Add(Input.Transfer(_transfers.Register(out var outcome), successor));
        return outcome;
    }

    /// <summary>
    /// Changes the membership (dissertation chapter 4). Completes when the change has begun. The leader then leaves the
    /// joint configuration by itself.
    /// </summary>
    /// <param name="changes">The changes. They are made together.</param>
    /// <param name="force">Whether to make the change even if no majority of the new voters responds.</param>
    /// <returns>The outcome, with the configuration after the change.</returns>
    public async Task<ProposalOutcome<Configuration>> ChangeMembershipAsync(
        IReadOnlyList<MemberChange> changes, bool force = false)
    {
        if (HasStopped())
            return Stopped<Configuration>();
        if (!force && _raft.Role == Role.Leader && WhyPromotionWaits(changes) is { } reason)
            return new ProposalOutcome<Configuration>(ProposalStatus.Busy, null, _raft.Leader, reason);
        var number = _pending.Register(out var pending);
        Moments.Reach(Moment.MembersChange);
        var disconnected = _raft.Followers.Select(each => each.Id).Where(id => _peers.WhyUnreachable(id) is not null);
        _inbox.Add(Input.ChangeMembership(number, changes, force, [.. disconnected]));
        var outcome = await pending;
        var configuration = outcome.Status == ProposalStatus.Applied ? _raft.Configuration : null;
        return new ProposalOutcome<Configuration>(outcome.Status, configuration, outcome.Leader, outcome.Reason);
    }

    Task<InstallSnapshot?> IReplica.ReadSnapshotAsync(SnapshotRequest request) => Backups.ReadAsync(request);

    /// <summary>Gives the callers of proposals up to an election timeout for their outcomes, before a stop.</summary>
    internal async Task WaitForCallersAsync()
    {
        var timeout = _options.Raft.ElectionTimeout;
        var deadline = Now() + timeout.Ticks;
        while (HasWaiting && Now() < deadline)
            await Task.Delay(timeout / 20, _platform.Time);
    }

    /// <summary>Stops the replica. Waiting callers get <see cref="ProposalStatus.Unknown"/>.</summary>
    public void Dispose()
    {
        if (_stopped)
            return;
        _stopped = true;
        Background.Stop();
        _machine.Close();
        CountLogMemory(0);
        _inbox.Dispose();
        _persister.Account.Remove(Disk);
        _persister.Dispose();
        _pending.Stop();
        UserCommands?.Submissions.Dispose();
        _pendingReads.Stop();
        _transfers.Stop();
        NextLeader.Release();
        _silence.Release();
        NextTurn.Release();
        Ended?.Invoke();
    }

    /// <summary>Stops the replica because of a fault. The node must stop, too.</summary>
    internal void Fail(Exception fault)
    {
        if (_stopped || LostFileException.IsCauseOf(fault))
            return;
        _fault = $"the replica has stopped: {FailedEntry.Describe(fault).ReplaceLineEndings(" ")}";
        Notices.Failed(fault);
        Dispose();
        try
        {
            Failed?.Invoke(fault);
        }
        catch (Exception thrown)
        {
            // The caller may be a turn, which would take it for a second fault and drop it.
            _platform.Loop.Post(_ => ExceptionDispatchInfo.Throw(thrown), null);
        }
    }

    /// <summary>Whether the replica has stopped. Throws if the caller is not on the loop.</summary>
    private bool HasStopped() =>
        _stopped || _platform.Loop.IsCurrent
            ? _stopped
            : throw new InvalidOperationException("Use a replica on its own loop only: post the call there.");

    private string? WhyPromotionWaits(IReadOnlyList<MemberChange> changes) => changes
        .Where(change => change.Kind == MemberChangeKind.Promote && !_raft.Configuration.IsVoter(change.Id))
        .Where(change => _peers.LacksDiskSpace(change.Id))
        .Select(change => $"the disk of {change.Id.Name} is too full for the store; enlarge it, or free some space")
        .FirstOrDefault();

    private ProposalOutcome<T> Stopped<T>() => new(ProposalStatus.NotLeader, default, NodeId.None, _fault);

    /// <summary>Monotonic time. It is the same for all replicas of a node.</summary>
    private long Now() => _platform.Time.GetElapsedTime(0).Ticks;
}
