using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Sends a message to a peer, or drops it if the peer is unreachable. Raft retries where necessary.</summary>
public delegate void SendToPeer(in Message message);

/// <summary>
/// One member of the cluster. It runs the consensus core, the storage and the state machine in a single-threaded loop.
/// Each turn passes all inputs to the core, gives the writes to the storage, sends messages, applies committed entries
/// and sets one timer. Only one flush runs at a time. Inputs that arrive during a flush share the next one (group
/// commit).
/// </summary>
/// <remarks>
/// Use it on the loop of its platform only. Elsewhere, it throws <see cref="InvalidOperationException"/>.
/// </remarks>
public sealed partial class Replica<TResult> : IReplica
{
    private readonly ReplicaOptions _options;
    private readonly NodePlatform _platform;
    private readonly IStateMachine<TResult> _machine;
    private readonly Persister _persister;
    private readonly SendToPeer _send;
    private readonly ReplicaObserver? _observer;
    private readonly ILogger _logger;
    private readonly string _name;
    private readonly Raft _raft;
    private readonly TurnMemory _memory;
    private readonly Effects _effects;
    private readonly Queue<OutboundMessage> _heldMessages = [];
    private readonly PendingProposals<TResult> _pending;
    private readonly PendingReads _pendingReads = new();
    private readonly SortedDictionary<long, TaskCompletionSource<TransferStatus>> _transfers = [];
    private long _lastTransfer;
    private readonly CompactionPolicy _compaction;
    private readonly TurnWatch _watch;
    private readonly ITimer _timer;
    private List<Input>? _inbox;
    private long _armedFor = long.MaxValue;
    private long _appendedToken;
    private long _flushedToken;

    /// <summary>The durable token that the core knows; up to a turn behind <see cref="_flushedToken"/>.</summary>
    private long _durableToken;
    private (Role Role, Term Term, NodeId Leader) _loggedRole;
    private Configuration? _loggedConfiguration;
    private bool _turnScheduled;
    private bool _flushing;
    private bool _maintaining;
    private bool _stopped;

    internal Replica(
        string name, ReplicaOptions options, NodePlatform platform, IStateMachine<TResult> machine, Persister persister,
        RecoveredState recovered, TurnMemory memory, SendToPeer send, ReplicaObserver? observer)
    {
        (_name, _options) = (name, options);
        (_compaction, _pending) = (new CompactionPolicy(options), new PendingProposals<TResult>(Now));
        _platform = platform;
        _machine = machine;
        _persister = persister;
        (_memory, _effects) = (memory, memory.Effects);
        _send = send;
        _observer = observer;
        _logger = platform.Logging.CreateLogger("RaftKv.Replica");
        _watch = new TurnWatch(platform, options.Raft, _logger);
        _refusals = new ThrottledWarnings(_logger, platform.Time, "Refused a message from");
        _raft = new Raft(options.Raft, recovered, platform.Entropy.Below, Now());
        (_applied, _lastCut) = (recovered.Snapshot.Index, recovered.Snapshot);
        _timer = platform.Time.CreateTimer(static replica => ((Replica<TResult>)replica!).OnTimer(), this,
            Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _persister.MoveWanted = PlanMoveOfLog;
        ArmTimer();
    }

    /// <summary>Called once if the replica stops because of a fault: a violated invariant or a failed disk.</summary>
    public event Action<Exception>? Failed;

    /// <summary>The consensus core, for status and checks.</summary>
    public Raft Raft => _raft;

    /// <summary>The last entry that the state machine has applied.</summary>
    public LogIndex Applied => _applied;

    /// <summary>The largest command that fits into a message.</summary>
    internal int MaxCommandBytes { get; set; } = int.MaxValue;

    /// <inheritdoc/>
    Func<ServerStatus, ServerStatus> IReplica.CompleteStatus => CompleteStatus;

    /// <inheritdoc/>
    TimeSpan IReplica.ElectionTimeout => _options.Raft.ElectionTimeout;

    /// <summary>Adds what only the state machine's owner knows to a status.</summary>
    internal Func<ServerStatus, ServerStatus> CompleteStatus { get; set; } = static status => status;

    /// <summary>Whether callers are waiting for the outcome of a proposal.</summary>
    public bool HasWaiting => _pending.Count > 0;

    /// <summary>Whether the replica has stopped.</summary>
    public bool IsStopped => _stopped;

    /// <summary>
    /// Handles a message from a peer. Drops it if it has a command that the state machine cannot read, as if it were
    /// lost. Otherwise every server that applies the command would stop, and again at each start.
    /// </summary>
    public void Receive(in Message message)
    {
        if (message.Kind == MessageKind.AppendEntries && !message.AppendEntries.Entries.IsEmpty)
        {
            if (!_raft.Accepts(message))
                return;
            if (FindUnreadable(message.AppendEntries.Entries.Span) is { } problem)
            {
                _refusals.Add(message.From.ToString(), problem);
                return;
            }
        }

        Enqueue(Input.Received(message));
    }

    /// <summary>
    /// Proposes a command. The caller must not change the memory after that. If a caller retries after
    /// <see cref="ProposalStatus.Unknown"/>, the command may be applied twice, so the state machine must recognize
    /// retries.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The state machine cannot read the command, or it exceeds the size of a message: see
    /// <see cref="RpcOptions.MaxBodyBytes"/>.
    /// </exception>
    public Task<ProposalOutcome<TResult>> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        if (command.Length > MaxCommandBytes)
            throw new ArgumentException($"The command has {command.Length} bytes; the limit is {MaxCommandBytes}.");
        return _machine.WhyUnreadable(command) is { } problem
            ? throw new ArgumentException(problem)
            : ProposeCheckedAsync(command);
    }

    /// <summary>Proposes a command that is known to be readable and small enough.</summary>
    internal Task<ProposalOutcome<TResult>> ProposeCheckedAsync(ReadOnlyMemory<byte> command, Activity? trace = null)
    {
        if (HasStopped())
            return Task.FromResult(new ProposalOutcome<TResult>(ProposalStatus.NotLeader, default, NodeId.None));
        if (IsLogTooLong)
            return Task.FromResult(_logTooLong);
        var number = _pending.Register(out var outcome);
        if (trace is not null)
            (_traces ??= new()).Propose(number, trace);
        Enqueue(Input.Propose(number, command));
        return outcome;
    }

    /// <summary>Queries the state machine linearizably, on the leader or on a follower.</summary>
    /// <returns>The answer. There is none without a leader, or if too many reads are waiting.</returns>
    public async Task<(ReadOutcome Outcome, TResult? Answer)> QueryAsync(ReadOnlyMemory<byte> query)
    {
        var outcome = await ReadAsync();
        return (outcome, outcome.Status == ReadStatus.Ready ? _machine.Query(query) : default);
    }

    /// <summary>
    /// Completes when the state machine can be queried for a linearizable read. Query it at once, on the loop.
    /// </summary>
    /// <param name="byLease">Whether the leader may confirm the read by its lease.</param>
    public Task<ReadOutcome> ReadAsync(bool byLease = false)
    {
        if (HasStopped())
            return Task.FromResult(new ReadOutcome(ReadStatus.NoLeader, NodeId.None));
        var number = _pendingReads.Register(out var outcome);
        Enqueue(Input.Read(number, byLease));
        return outcome;
    }

    /// <summary>
    /// Completes when the state machine can be queried for a stale read. That is at once, unless a snapshot is
    /// replacing the state.
    /// </summary>
    public Task<ReadOutcome> ReadStaleAsync() =>
        HasStopped() ? Task.FromResult(new ReadOutcome(ReadStatus.NoLeader, NodeId.None))
        : _restoring ? _pendingReads.Wait()
        : Task.FromResult(new ReadOutcome(ReadStatus.Ready, NodeId.None));

    /// <summary>Transfers leadership if this replica leads. Takes little more than an election time-out.</summary>
    /// <param name="target">The new leader; none: the leader chooses a voter.</param>
    public Task<TransferStatus> TransferAsync(NodeId target = default)
    {
        if (HasStopped())
            return Task.FromResult(TransferStatus.NotLeader);
        var completion = new TaskCompletionSource<TransferStatus>();
        _transfers.Add(++_lastTransfer, completion);
        Enqueue(Input.Transfer(_lastTransfer, target));
        return completion.Task;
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
            return new ProposalOutcome<Configuration>(ProposalStatus.NotLeader, default, NodeId.None);
        var number = _pending.Register(out var pending);
        Enqueue(Input.ChangeMembership(number, changes, force));
        var outcome = await pending;
        var configuration = outcome.Status == ProposalStatus.Applied ? _raft.Configuration : null;
        return new ProposalOutcome<Configuration>(outcome.Status, configuration, outcome.Leader, outcome.Reason);
    }

    /// <summary>Stops the replica. Waiting callers get <see cref="ProposalStatus.Unknown"/>.</summary>
    public void Dispose()
    {
        if (_stopped)
            return;
        _stopped = true;
        _timer.Dispose();
        _persister.Dispose();
        _pending.Stop();
        _pendingReads.Stop();
        foreach (var transfer in _transfers.Values.ToArray())
            transfer.TrySetResult(TransferStatus.NotLeader);
    }

    /// <summary>Whether the replica has stopped. Throws if the caller is not on the loop.</summary>
    private bool HasStopped() =>
        _stopped || _platform.Loop.IsCurrent
            ? _stopped
            : throw new InvalidOperationException("Use a replica on its own loop only: post the call there.");

    /// <summary>Monotonic time. It is the same for all replicas of a node.</summary>
    private long Now() => _platform.Time.GetElapsedTime(0).Ticks;

    private void Enqueue(in Input input)
    {
        if (_stopped)
            return;
        (_inbox ??= _memory.Take()).Add(input);
        ScheduleTurn();
    }

    private void ScheduleTurn()
    {
        if (_turnScheduled)
            return;
        _turnScheduled = true;
        _platform.Loop.Post(static replica => ((Replica<TResult>)replica!).RunTurn(), this);
    }

    private void OnTimer()
    {
        _armedFor = long.MaxValue;
        Enqueue(Input.TimePassed);
    }

    private void RunTurn()
    {
        _turnScheduled = false;
        if (_stopped)
            return;
        try
        {
            var now = Now();
            _watch.Begin();
            // Another replica may have stopped in the middle of its turn.
            _effects.Clear();
            TakeInputs(now);
            ReleaseHeldMessages();
            _raft.Step(now, Input.BatchEnd, _effects);
            CarryOut(now);
            if (_raft.Role != Role.Leader)
                _pending.Deposed();
            if (_mustMoveLog && !_stopped)
                MoveLog();
            if (!_stopped)
            {
                ArmTimer();
                LogRoleChange();
                LogRemoval();
            }

            // Call this even after the last turn: the next start may find what it has written.
            _observer?.TurnEnded();
            _watch.End();
        }
        catch (Exception fault)
        {
            Fail(fault);
        }
    }

    private void TakeInputs(long now)
    {
        if (_inbox is not { } inputs)
            return;
        _inbox = null;
        foreach (ref readonly var input in CollectionsMarshal.AsSpan(inputs))
        {
            if (input.Kind == InputKind.Persisted)
                _durableToken = input.Token;
            _raft.Step(now, input, _effects);
        }

        _watch.Measure(TurnWork.Inputs, inputs.Count);
        _memory.Return(inputs);
    }

    private void CarryOut(long now)
    {
        do
        {
            HandWritesToStorage();
            if (_stopped)
                return;
            foreach (var notice in _effects.Notices)
                Log(notice);
            foreach (var result in _effects.Proposals)
                Decide(result);
            foreach (var result in _effects.Transfers)
            {
                // A callback may dispose this replica, which completes the remaining callers.
                if (_transfers.Remove(result.ProposalNumber, out var transfer))
                    transfer.TrySetResult(result.Status);
            }

            foreach (var result in _effects.Reads)
                DecideRead(result);
            // A callback may have disposed this replica.
            if (_stopped)
                return;
            foreach (ref readonly var message in CollectionsMarshal.AsSpan(_effects.Messages))
                SendOrHold(message);
            StartSnapshotWork();
            _effects.Clear();
            _watch.Measure(TurnWork.Effects);
            _traces?.Observe(_raft);
            if (ApplyCommitted())
                _raft.Step(now, Input.Applied(_applied), _effects);
            if (!_restoring)
                _pendingReads.Applied(_applied);
            _watch.Measure(TurnWork.Reads);
        }
        while (!_effects.IsEmpty);
    }

    private void SendOrHold(in OutboundMessage outbound)
    {
        if (outbound.After <= _durableToken)
            Send(outbound.Message);
        else
            _heldMessages.Enqueue(outbound);
    }

    private void ReleaseHeldMessages()
    {
        while (_heldMessages.TryPeek(out var outbound) && outbound.After <= _durableToken)
            Send(_heldMessages.Dequeue().Message);
    }

    private void Send(in Message message)
    {
        if (message.Kind == MessageKind.AppendEntries)
            AppendEntriesSent++;
        _observer?.Sending(message);
        _send(message);
    }

    private void ArmTimer()
    {
        var deadline = _raft.NextDeadline;
        if (deadline == _armedFor)
            return;
        _armedFor = deadline;
        var due = deadline == long.MaxValue
            ? Timeout.InfiniteTimeSpan
            : TimeSpan.FromTicks(Math.Max(0, deadline - Now()));
        _timer.Change(due, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Stops the replica because of a fault. The node must stop, too.</summary>
    internal void Fail(Exception fault)
    {
        if (_stopped)
            return;
        // The message of a failed disk is enough. For a violated invariant, log the stack as well.
        ReplicaLog.Failed(_logger, _name, fault.Message, fault is IOException ? null : fault);
        Dispose();
        Failed?.Invoke(fault);
    }
}
