using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>The replicated key-value store. It applies commands in log order and each write exactly once.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KvStateMachine : IStateMachine<KvResult>, IAppliesInSlices<KvResult>
{
    private readonly KvOptions _options;
    private readonly KvLimits _etcdLimits;
    private readonly ColdReads _coldCommands = new();
    private KvState _state;
    private KvDispatch _dispatch;
    private KvSnapshotRestore? _restore;
    private DroppedState? _dropped;
    private CancellationTokenSource _stateEnds = new();

    // Runs reads, which must not disturb a command that is applied in part.
    private KvExecution _reads;

    // The command that is applied in part, its result, and the first record that no watch has seen.
    private KvCommand? _applying;
    private KvResult _result;
    private long _unseen;

    // The oldest revision when its changes were last measured, and their bytes.
    private (long Revision, long Bytes) _oldest;

    /// <summary>Creates an empty store.</summary>
    /// <exception cref="ArgumentException">An option is out of range; the message names it.</exception>
    public KvStateMachine(KvOptions options)
    {
        options.Validate();
        (_options, _etcdLimits) = (options, options.Limits.ForEtcd(hasEtcdRules: true));
        Turns = options.Turns ?? new TurnBudget(options.Sizes);
        Enter(new KvState(options));
    }

    /// <summary>Raised after each command of the log, with its result. For checks.</summary>
    public event Action<LogIndex, KvCommand, KvResult>? Applied;

    /// <summary>Raised after a snapshot has replaced the state.</summary>
    public event Action? Restored;

    /// <summary>Raised when a command records a newer protocol version, unless the store is new.</summary>
    internal event Action<int>? Upgraded;

    /// <summary>Raised when compacted records are left for <see cref="DropCompacted"/>.</summary>
    internal event Action? RecordsReleased;

    /// <summary>The number of keys.</summary>
    public int KeyCount => _dropped?.KeyCount ?? _state.Store.Count;

    /// <summary>The number of client sessions.</summary>
    public int SessionCount => _dropped?.SessionCount ?? _state.Sessions.Count;

    /// <summary>
    /// A hash of all keys, values and sessions. Every command updates it. Replicas that have applied the same log have
    /// the same hash, whatever their <see cref="KvOptions.Store"/> is and whether or not they were restored.
    /// </summary>
    public ulong StateHash => _state.Hash;

    /// <summary>A hash of the keys and values only.</summary>
    public ulong EntriesHash => _state.EntriesDigest;

    /// <summary>The latest time in an applied command, in ms; see <see cref="KvCommand.TimeMs"/>.</summary>
    public long TimeMs => _state.Sessions.NowMs;

    /// <summary>
    /// The number of repeated writes in the log. This replica answered them with the remembered result.
    /// </summary>
    public long RepeatedWrites { get; internal set; }

    /// <summary>
    /// The size of keys, values, leases and sessions, which <see cref="KvLimits.MaxStoreBytes"/> limits. It is the same
    /// on all replicas, and only an estimate of their memory: it also counts values on the disk.
    /// </summary>
    public long MemoryBytes => _dropped?.MemoryBytes ?? _state.MemoryBytes;

    /// <inheritdoc/>
    public long StateBytes => MemoryBytes + HistoryBytes + _state.Class.SnapshotBytes;

    /// <summary>See <see cref="KvResult.Revision"/>.</summary>
    public long Revision => _state.Revision;

    /// <summary>
    /// Whether the store keeps history. It begins when no member runs a release that does not know it.
    /// </summary>
    public bool HasHistory => _state.HasHistory;

    /// <summary>Whether the store was restored or recovered, and has yet to get its new revision.</summary>
    internal bool AwaitsRevision => _state.Raise == RevisionRaise.Due;

    /// <summary>The oldest revision that can be read; 0 without history.</summary>
    public long OldestRevision => _state.OldestRevision;

    /// <summary>The size of the history: the old values with their keys.</summary>
    public long HistoryBytes => _dropped?.HistoryBytes ?? (_state.HasHistory ? _state.History.Bytes : 0);

    /// <summary>The number of leases.</summary>
    public int LeaseCount => _dropped?.LeaseCount ?? _state.Leases.Count;

    /// <summary>
    /// When the next lease ends, in the time of the log; <see cref="long.MaxValue"/> if there is none.
    /// </summary>
    internal long NextLeaseDueMs => _state.Leases.NextDueMs;

    /// <summary>The latest run of entries that have only renewed leases.</summary>
    internal (LogIndex After, LogIndex Last) Renewals { get; private set; }

    /// <summary>A hash of the sessions with their remembered results.</summary>
    internal ulong SessionsHash => _state.Sessions.Digest;

    /// <summary>The budget that pays for the work on this store.</summary>
    internal TurnBudget Turns { get; }

    internal KvState State => _state;

    /// <summary>Whether <see cref="State"/> is only a <see cref="DroppedState.Placeholder"/>.</summary>
    internal bool IsDropped => _dropped is not null;

    /// <summary>Cancelled when the present state gives way to a snapshot. Its readers must let go of it then.</summary>
    internal CancellationToken StateEnds => _stateEnds.Token;

    internal KvHistory History => _state.History;

    internal KvAlarms Alarms => _state.Alarms;

    /// <summary><see cref="HistoryBytes"/> after the last entry of the log. Any thread may read it.</summary>
    internal long SettledHistoryBytes { get; private set; }

    /// <summary>
    /// The part of <see cref="SettledHistoryBytes"/> that a compaction can free. It lacks the changes of the oldest
    /// revision, because a full store makes no further revision after the deletion that is meant to free it.
    /// </summary>
    internal long CompactableBytes { get; private set; }

    /// <summary>Whether the history counts towards the quota, because it has no limit of its own.</summary>
    internal bool HistoryCounts => _options.MaxHistoryBytes == 0;

    /// <summary>The bytes that count towards the quota. Any thread may read them.</summary>
    internal long UsedBytes => MemoryBytes + (HistoryCounts ? CompactableBytes : 0);

    internal Sizes Sizes => _options.Sizes;

    /// <summary>The quota in this replica's own options; 0: none.</summary>
    internal long QuotaBytes => _options.Limits.MaxStoreBytes;

    /// <summary>
    /// Shows watches the records of the <see cref="History"/> from one on, after a command that has changed keys. It
    /// returns the first record that it has left for the next turn.
    /// </summary>
    internal Func<long, long>? ShowChanges { get; set; }

    /// <summary>The writes whose callers are inside this node and want views.</summary>
    internal Dictionary<(ClientId, RequestId), KvViews> Awaited { get; } = [];

    /// <summary>The readers that refer to the state. A slow watcher must not keep a replaced one in memory.</summary>
    internal HashSet<KvEventReader> PausedEventReaders { get; } = [];

    /// <summary>
    /// Whether sound servers of a class may have other hashes now, because of a <see cref="Spelling"/>.
    /// </summary>
    internal bool HasSpelling =>
        _state.Class.IsUsed && (_state.Class.Comparison.Results.HasOwnSpelling || _state.Sessions.HaveSpelling);

    ulong IStateMachine<KvResult>.StateHash => HasSpelling ? 0 : StateHash;

    bool IAppliesInSlices<KvResult>.IsApplying => _applying is not null;

    /// <summary>The values that must be written before the next slice of a command, if there are any.</summary>
    private UnwrittenValues? HoldingValues =>
        _options.ValueMemory?.Unwritten is { } values && values.HoldsCommand(_applying is not null) ? values : null;

    /// <inheritdoc/>
    public KvResult Apply(LogIndex index, ReadOnlyMemory<byte> command)
    {
        // The store may keep a long value in its command, but the caller may reuse its buffer.
        var copy = command.ToArray();
        while (true)
        {
            if (TryApply(index, copy, cold: null, out var result))
                return result;
        }
    }

    bool IAppliesInSlices<KvResult>.TryApply(LogIndex index, ReadOnlyMemory<byte> command, out KvResult result)
    {
        result = default;
        return HoldingValues is null && TryApply(index, command, _coldCommands, out result);
    }

    /// <summary>Begins what a command waits for; <see langword="null"/> if it waits only for its next slice.</summary>
    /// <param name="laterCommands">The commands after it. Their values are read in the same go.</param>
    internal Task? BeginDiskWait(IEnumerable<ReadOnlyMemory<byte>> laterCommands)
    {
        if (!_coldCommands.IsWaiting)
            return HoldingValues?.WaitAsync();
        long room = Sizes.EvictedBytes;
        if (_applying is null)
        {
            var few = laterCommands.Take(ColdReads.MostAhead).TakeWhile(next => (room -= next.Length) >= 0);
            _coldCommands.ReadAhead(
                few.SelectMany(next => Prefetch.EntriesOf(_state, KvCommandCodec.Decode(next).Request)));
        }

        return _coldCommands.LoadAsync();
    }

    /// <summary>Whether a reader of a key's value must wait for the disk.</summary>
    internal bool IsCold(KvKey key) =>
        _state.Scratch is { HasColdBytes: true } && _state.Store.Find(key) is { IsCold: true };

    private bool TryApply(LogIndex index, ReadOnlyMemory<byte> command, ColdReads? cold, out KvResult result)
    {
        using var slice = Turns.Applying.BeginSlice();
        result = default;
        if (_applying is null && !_state.TryFinishTidying())
            return false;
        using (cold is null ? default : cold.Enter(_state))
        {
            if (_applying is null)
                Begin(index, command);
            else if (_dispatch.IsPaused)
                _result = _dispatch.Resume(_applying);
            if (_applying is null || _dispatch.IsPaused || !TryShowChanges())
                return false;
        }

        result = _result;
        var applied = _applying;
        _applying = null;
        _result = default;
        _state.Command = default;
        if (applied.Operation == KvOperation.KeepLease)
            Renewals = (Renewals.Last.Next == index ? Renewals.After : index.Previous, index);
        Applied?.Invoke(index, applied, result);
        _state.TidyHistory();
        MeasureHistory();
        return true;
    }

    /// <summary>Applies the first slice of a command, unless it must wait for the disk.</summary>
    private void Begin(LogIndex index, ReadOnlyMemory<byte> bytes)
    {
        _state.Work.Visit();
        var command = KvCommandCodec.Decode(bytes);
        if (!Prefetch.TryRun(_state, command.Request))
            return;
        _applying = command;
        _state.Command = bytes;
        if (HasHistory && command.Parts.Protocol > _state.Format.Protocol)
            Upgraded?.Invoke(command.Parts.Protocol);
        _unseen = _state.History.End;
        _result = _dispatch.Begin(index, command);
    }

    /// <summary>Shows the watches the next slice of the command's changes.</summary>
    /// <returns>Whether they have seen all of them.</returns>
    private bool TryShowChanges()
    {
        if (!HasHistory || ShowChanges is null)
            return true;
        if (_unseen < History.End)
            _unseen = ShowChanges(_unseen);
        return _unseen >= History.End;
    }

    /// <summary>
    /// Applies the next committed command. It must have passed <see cref="KvLimits.Problem(KvCommand)"/>.
    /// </summary>
    /// <remarks>The result depends on the commands only, not on any option of this replica.</remarks>
    public KvResult Apply(LogIndex index, KvCommand command)
    {
        var result = _dispatch.Begin(index, command);
        while (_dispatch.IsPaused)
            result = _dispatch.Resume(command);
        _state.TidyHistory();
        MeasureHistory();
        return result;
    }

    /// <inheritdoc/>
    public string? WhyUnreadable(ReadOnlyMemory<byte> command)
    {
        try
        {
            var (request, parts) = KvCommandCodec.Check(command);
            return _state.Class.WhyUnreadable(request, parts);
        }
        catch (InvalidDataException problem)
        {
            return problem.Message;
        }
    }

    /// <inheritdoc/>
    public KvResult Query(ReadOnlyMemory<byte> query) => Query(KvCommandCodec.Decode(query).Request);

    /// <summary>Answers a read-only request from the current state.</summary>
    public KvResult Query(KvRequest request) => Query(request, mayPause: false);

    /// <summary>Answers a read-only request, if it fits into the present slice.</summary>
    /// <param name="request">The request.</param>
    /// <param name="paused">
    /// The rest of a longer read. Resume it while no command is applied in part, and release its slices at the end.
    /// </param>
    internal KvResult BeginQuery(KvRequest request, out KvExecution? paused)
    {
        if (IsDropped)
            throw new InvariantViolationException("snapshot", "a client reads while the state is dropped");
        // Without history, the next command would destroy what the read needs.
        var result = Query(request, mayPause: HasHistory);
        paused = _reads.IsPaused ? _reads : null;
        if (paused is null)
            return result;
        paused.Slices.Freeze(withPast: request is { Range.Revision: > 0 } or { Transaction.ReadsPast: true });
        _reads = new KvExecution(_state);
        return default;
    }

    private KvResult Query(KvRequest request, bool mayPause)
    {
        _reads.Slices.MayPause = mayPause;
        var limits = request.IsOfEtcd ? _etcdLimits : _options.Limits;
        return limits.Check.Of(request) is { } problem ? problem.ToResult()
            : request.IsReadOnly ? _reads.Run(request, limits, views: request.Views)
            : KvResult.Rejected($"{request.Operation} is not a read");
    }

    /// <summary>Reads a page of the changes in a range from a revision on, for a caller without a loop.</summary>
    /// <returns>The changes, or why they cannot be read.</returns>
    internal KvResult ReadEvents(KvScan range, long revision, KvPrevious previous = KvPrevious.BeforeChange)
    {
        using var reader = new KvEventReader(this, range, revision, previous);
        if (reader.Refusal is { } refusal)
            return refusal;
        var changes = new List<KvEvent>();
        do
            reader.Read(changes, _options.Limits.MaxScanBytes);
        while (reader.IsWithinRevision || (reader.Next == revision && revision <= Revision));
        return KvResult.Applied(Revision) with { Events = new KvEvents(changes, reader.Next - 1) };
    }

    /// <summary>The current value of a key; <see langword="null"/> if it is absent.</summary>
    public ReadOnlyMemory<byte>? Read(KvKey key) => _state.Store.Find(key)?.Value;

    /// <inheritdoc/>
    public ISnapshotCut Cut() => new KvSnapshotCut(_state, isChanges: false);

    /// <inheritdoc/>
    public bool CanCutChanges => _state.Unsaved.AreKnown && !_state.Class.IsUsed;

    /// <inheritdoc/>
    public ISnapshotCut CutChanges() => new KvSnapshotCut(_state, isChanges: true);

    /// <inheritdoc/>
    /// <remarks>Stale reads use the old state until the new one is complete.</remarks>
    public ISnapshotRestore BeginRestore() =>
        _restore = new KvSnapshotRestore(_options, IsDropped ? _state.Memory.HeldBytes : 0, Replace);

    /// <summary>Frees the state before a restore. No cut may be open.</summary>
    internal void Drop()
    {
        _dropped = new DroppedState(this, _options);
        SwitchTo(_dropped.Placeholder);
    }

    /// <summary>Whether the write of a caller is applied in part.</summary>
    internal bool IsApplying(KvViews views) => _applying is { } command && ViewsOf(command) == views;

    internal KvViews? ViewsOf(KvCommand command) =>
        Awaited.Count > 0 ? Awaited.GetValueOrDefault((command.ClientId, command.RequestId)) : null;

    /// <summary>
    /// Moves the revision ahead and ends the history there, for a store that begins again from an earlier state. 0
    /// changes nothing. With <see langword="null"/>, the first leader will move it to its <see cref="ClockRevision"/>.
    /// </summary>
    internal void BumpRevision(long? by)
    {
        // Without the mark of an earlier restore, the release before this one can read the state again.
        if (_state.Raise == RevisionRaise.Done)
            _state.Raise = RevisionRaise.None;
        if (by == 0)
            return;
        _state.Bump(by ?? 0);
        if (by is null)
            _state.Raise = RevisionRaise.Due;
    }

    /// <summary>Closes the scratch file of the store. After that, the store must not be used.</summary>
    internal void Close()
    {
        _restore?.Abandon();
        _state.Close();
    }

    /// <summary>Frees a slice of the compacted history. No command may be in progress.</summary>
    internal void DropCompacted()
    {
        using var slice = Turns.Applying.BeginSlice();
        _state.DropCompacted(long.MaxValue);
        MeasureHistory();
    }

    /// <summary>Measures the history after its oldest revision has changed in size.</summary>
    internal void MeasureHistoryAgain()
    {
        _oldest = default;
        MeasureHistory();
    }

    private void MeasureHistory()
    {
        SettledHistoryBytes = HistoryBytes;
        if (_oldest.Revision != OldestRevision)
            _oldest = (OldestRevision, SettledHistoryBytes - History.BytesFrom(History.FirstOf(OldestRevision + 1)));
        CompactableBytes = SettledHistoryBytes - _oldest.Bytes;
        _state.Memory.Measure();
    }

    private void Replace(KvState state)
    {
        state.Class.Replace(_state.Class);
        _restore = null;
        _applying = null;
        SwitchTo(state);
        _dropped = null;
        MeasureHistoryAgain();
        Restored?.Invoke();
    }

    private void SwitchTo(KvState state)
    {
        foreach (var reader in PausedEventReaders.ToArray())
            reader.Dispose();
        _state.Close();
        Enter(state);
        var ended = _stateEnds;
        _stateEnds = new CancellationTokenSource();
        ended.Cancel();
    }

    [MemberNotNull(nameof(_state), nameof(_dispatch), nameof(_reads))]
    private void Enter(KvState state)
    {
        _state = state;
        state.Work.Budget = Turns;
        _dispatch = new KvDispatch(this);
        _reads = new KvExecution(state);
        state.RecordsReleased = () => RecordsReleased?.Invoke();
    }
}
