using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Search;

/// <summary>
/// Drives one core as a replica does, and reports to the same checks. Its state machine has no content, and its
/// snapshots have a few pieces of one byte.
/// </summary>
internal sealed class CoreServer
{
    public const int WindowBytes = 3;

    /// <summary>The time at which a dead server restarts.</summary>
    public const int Never = int.MaxValue;

    /// <summary>A prime, so that forgeries do not keep step with the heartbeats.</summary>
    private const int MsBetweenForgeries = 97;

    private static readonly byte[] _piece = [0];

    private readonly CoreCluster _cluster;
    private readonly NodeId _id;
    private readonly RandomBelow _random;
    private readonly List<Input> _inbox = [];
    private readonly Queue<OutboundMessage> _heldMessages = [];
    private readonly Queue<Func<Input>> _snapshotWork = [];
    private readonly RequestNumbers _numbers = new();
    private LogEntry[] _spilled = [];
    private bool _awaitsRefill;
    private (SnapshotId Snapshot, long Pieces) _received;
    private OpenCalls _calls = new();
    private Conduct _conduct;
    private LogIndex _applied;
    private long _durableToken;
    private int _writesInFlush;
    private int _wakeAt;
    private int _restarts;
    private TimeSpan _storedPromise;

    public CoreServer(CoreCluster cluster, NodeId id, IDecisions entropy, RecoveredState first)
    {
        _cluster = cluster;
        _id = id;
        _random = exclusiveMax => entropy.Choose("entropy", exclusiveMax);
        Disk.Load(first);
        Raft = Start();
    }

    /// <summary>The core of the latest incarnation.</summary>
    public Raft Raft { get; private set; }

    public CoreDisk Disk { get; private set; } = new();

    public CoreClock Clock { get; } = new();

    public bool IsUp { get; private set; }

    /// <summary>The end of a pause, or the time of the restart.</summary>
    public int StoppedUntil { get; set; }

    public bool IsDead => StoppedUntil == Never;

    /// <summary>The time by this server's own clock, in ticks.</summary>
    public long Now => Clock.TicksAt(_cluster.Now);

    public int DiskBusyUntil { get; set; }

    public int StateMachineBusyUntil { get; set; }

    public int NextTurn => Math.Max(_wakeAt, StoppedUntil);

    public bool HoldsLease => Raft.HoldsLease(Clock.TicksAt(_cluster.Now));

    public bool HasSnapshotWork => _snapshotWork.Count > 0;

    /// <summary>The offset of the chunk that this server would store next.</summary>
    public long ExpectedOffset => _received.Pieces;

    private ClusterChecks Checks => _cluster.Checks;

    public void Post(in Input input)
    {
        _inbox.Add(input);
        Wake();
    }

    public void Wake() => _wakeAt = _cluster.Now;

    /// <param name="survivors">How many of the unflushed writes reach the disk.</param>
    /// <param name="until">The time of the restart.</param>
    public void Crash(int survivors, int until)
    {
        _cluster.Trace?.Crashed(Raft.Id);
        Disk.Crash(Math.Min(survivors, Disk.Queued.Count));
        IsUp = false;
        _restarts++;
        StoppedUntil = until;
        _inbox.Clear();
        _heldMessages.Clear();
        _snapshotWork.Clear();
        _calls = new OpenCalls();
        _numbers.Crashed();
        _spilled = [];
        _received = default;
        _durableToken = 0;
        _writesInFlush = 0;
        Wake();
    }

    public void LoseDisk()
    {
        Crash(survivors: 0, until: _cluster.Now);
        Disk = new CoreDisk();
        _storedPromise = TimeSpan.Zero;
        _awaitsRefill = true;
        Checks.DiskLost(Raft.Id);
    }

    /// <summary>Takes a snapshot, and keeps the entries that it drops as a leader's driver does on its disk.</summary>
    public void Spill()
    {
        var log = Raft.Log;
        if (Raft.AppliedIndex <= Raft.Snapshot.Index)
            return;
        var count = (int)(Raft.AppliedIndex - log.BaseIndex);
        _spilled = [.. Enumerable.Range(0, count).Select(offset => log[log.FirstIndex + offset])];
        Post(Input.Spilled(SpilledRange.At(log, log.BaseIndex).With(_spilled)));
        TakeSnapshot(Raft.AppliedIndex, keptEntries: 0);
    }

    /// <summary>Begins a snapshot of the applied entries up to an index.</summary>
    public void TakeSnapshot(LogIndex index, int keptEntries)
    {
        if (index <= Raft.Snapshot.Index)
            return;
        var snapshot = new SnapshotId(index, Raft.Log.TermAt(index));
        var compactThrough = LogIndex.Max(LogIndex.Zero, index - keptEntries);
        Disk.Receive(snapshot, Raft.ConfigurationAt(index));
        _snapshotWork.Enqueue(() => Input.SnapshotTaken(snapshot, compactThrough));
        Wake();
    }

    /// <summary>Gives the core all inputs that have arrived, and carries out its effects.</summary>
    public void Turn(Effects effects)
    {
        if (!IsUp)
            Raft = Start();
        var now = Clock.TicksAt(_cluster.Now);
        var isStateMachineFree = StateMachineBusyUntil <= _cluster.Now;
        if (_writesInFlush > 0 && DiskBusyUntil <= _cluster.Now)
            EndFlush();
        if (isStateMachineFree && _snapshotWork.TryDequeue(out var work))
            _inbox.Add(work());

        // A timer may fire before or after the other inputs. A deviation that is 1 ms longer gets the other order.
        if (Raft.NextDeadline <= now)
            _inbox.Insert(_cluster.Now % 2 == 0 ? 0 : _inbox.Count, Input.TimePassed);
        var round = Raft.Rounds.Last;
        foreach (ref readonly var input in CollectionsMarshal.AsSpan(_inbox))
        {
            Duties.Step(Raft, now, input, effects, _calls, _conduct, _cluster);
            if (input.Kind == InputKind.Message && _cluster.Now % MsBetweenForgeries == 0)
                Forgeries.Follow(Raft, input.Message);
        }

        _inbox.Clear();
        Duties.Step(Raft, now, Input.BatchEnd, effects, _calls, _conduct, _cluster);
        _calls.TurnEnded(Raft, effects);
        if (Raft.Role == Role.Leader && Raft.Rounds.Last != round)
            Duties.RoundBegun(Raft, effects);
        _cluster.Trace?.Show(Raft);

        CarryOut(effects);
        if (isStateMachineFree)
            ApplyCommitted(now, effects);
        if (_snapshotWork.Count == 0 && Raft.NeedsSnapshotForRefill(Raft.AppliedIndex))
            TakeSnapshot(Raft.AppliedIndex, keptEntries: (int)Raft.AppliedIndex.Value);
        Checks.Observe(Raft);
        CheckDisk();
        _cluster.NoteVoters(Raft);
        if (_awaitsRefill && !Raft.IsBlank)
        {
            _awaitsRefill = false;
            var isFounder = Raft.Id.Value <= _cluster.Settings.Voters;
            _cluster.Rules.Reach(isFounder ? CoreRule.DemotedVoterRefilled : CoreRule.LearnerRefilled);
        }

        if (_writesInFlush == 0 && Disk.Queued.Count > 0)
        {
            _writesInFlush = Disk.Queued.Count;
            DiskBusyUntil = Math.Max(DiskBusyUntil, _cluster.Now + _cluster.Settings.FlushMs);
        }

        _wakeAt = Math.Max(_cluster.Now + 1, NextWork());
    }

    [MemberNotNull(nameof(_conduct))]
    private Raft Start()
    {
        var options = _cluster.Settings.OptionsOf(_id, _restarts);
        var promises = new StoredPromises(_storedPromise, Lease.PromiseOf(options));
        if (promises.Durable > _storedPromise)
            _storedPromise = promises.Durable;
        var raft = new Raft(options, Disk.Recover() with { Promises = promises }, _random, Clock.TicksAt(_cluster.Now));
        IsUp = true;
        _applied = raft.AppliedIndex;
        _conduct = new Conduct(raft, promises.Earlier);
        _cluster.Trace?.Started(raft);
        Checks.Started(raft, default, () => IsUp ? Clock.TicksAt(_cluster.Now) : null);
        if (!raft.IsBlank)
            Post(Input.Gone(NodeId.None));
        return raft;
    }

    private int NextWork()
    {
        var next = Clock.TimeOf(Raft.NextDeadline);
        if (_writesInFlush > 0)
            next = Math.Min(next, DiskBusyUntil);
        if (HasSnapshotWork || _applied < Raft.CommitIndex)
            next = Math.Min(next, StateMachineBusyUntil);
        return next;
    }

    private void EndFlush()
    {
        _durableToken = Disk.Flush(_writesInFlush);
        _writesInFlush = 0;
        _inbox.Add(Input.Persisted(_durableToken));
    }

    private void CarryOut(Effects effects)
    {
        foreach (var notice in effects.Notices)
        {
            if (notice.IsRefusal)
                throw new InvariantViolationException("messages make sense", $"{Raft.Id} refused {notice}");
        }

        foreach (var write in effects.Writes)
            Disk.Write(write);
        while (_heldMessages.TryPeek(out var held) && held.After <= _durableToken)
            Send(_heldMessages.Dequeue().Message);
        foreach (ref readonly var outbound in CollectionsMarshal.AsSpan(effects.Messages))
        {
            if (outbound.After <= _durableToken)
                Send(outbound.Message.Keep());
            else
                _heldMessages.Enqueue(outbound);
        }

        foreach (var read in effects.Reads)
            CheckRead(read);
        foreach (var read in effects.SnapshotReads)
            _snapshotWork.Enqueue(() => ReadPiece(read));
        foreach (var (follower, next) in effects.SpillReads)
            _snapshotWork.Enqueue(() => ReadSpilled(follower, next));
        foreach (var message in effects.SnapshotChunks)
            _snapshotWork.Enqueue(() => StorePiece(message));
        if (effects.Restore is { } snapshot)
        {
            _applied = snapshot.Index;
            Checks.Restored(Raft, _applied, default);
        }

        effects.Clear();
    }

    private void Send(in Message message)
    {
        Checks.Sending(Raft, message);
        _numbers.Sending(Raft, message);
        _cluster.Network.Send(message, _cluster.Now);
    }

    private void ApplyCommitted(long now, Effects effects)
    {
        if (_applied == Raft.CommitIndex)
            return;
        while (_applied < Raft.CommitIndex)
        {
            _applied = _applied.Next;
            Checks.Applied(Raft, Raft.Log[_applied], default);
        }

        Raft.Step(now, Input.Applied(_applied), effects);
    }

    private Input ReadPiece(SnapshotRead read)
    {
        var offset = read.Snapshot == Raft.Snapshot ? read.Offset : 0;
        var window = _cluster.Settings.HasSnapshotWindow ? WindowBytes : 0;
        var pieces = 1 + (2 * window) + (Raft.Snapshot.Index.Value % 2);
        return Input.SnapshotReadInWindow(read, new InstallSnapshot(Raft.Snapshot, offset, pieces, _piece), window);
    }

    private Input ReadSpilled(NodeId follower, LogIndex next) =>
        Input.SpillRead(follower, _spilled.Where(entry => entry.Index >= next).ToArray(), windowBytes: long.MaxValue);

    private Input StorePiece(Message message)
    {
        var piece = message.InstallSnapshot;
        if (piece.Offset >= piece.TotalBytes)
            throw new InvariantViolationException("messages make sense", $"{Raft.Id} got {piece}");
        if (piece.Snapshot != _received.Snapshot)
            _received = (piece.Snapshot, 0);
        if (piece.Offset == _received.Pieces)
            _received.Pieces++;
        var isComplete = _received.Pieces >= piece.TotalBytes;
        if (isComplete)
            Disk.Receive(piece.Snapshot, piece.Configuration!);
        return Input.SnapshotStored(message, _received.Pieces, isComplete);
    }

    /// <summary>The number of a read is the last index that was committed when it began.</summary>
    private void CheckRead(in ReadResult read)
    {
        if (read.ByLease)
            Checks.Situations.Reach(Situation.ReadByLease);
        if (read.Status == ReadStatus.Ready && read.Index.Value < read.ReadNumber)
            throw new InvariantViolationException("a read sees what was committed before it",
                $"{Raft.Id} reads at index {read.Index}, but entry {read.ReadNumber} was committed before the read");
    }

    /// <summary>The other checks take the core's word for what is durable, until it restarts.</summary>
    private void CheckDisk()
    {
        var index = Raft.DurableIndex;
        var hasEntries = index < Raft.Log.BaseIndex || Disk.Holds(index, Raft.Log.TermAt(index));
        if (!hasEntries || Raft.DurableHardState != Disk.HardState)
            throw new InvariantViolationException("durable state survives",
                $"{Raft.Id} believes that entry {index} and {Raft.DurableHardState} are on its disk, but a power loss "
                + (hasEntries ? $"would leave {Disk.HardState}" : "would lose that entry, or leave another one there"));
    }
}
