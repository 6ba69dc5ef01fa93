using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// The state that a snapshot contains. A restore builds a new one, so nothing of the old state remains.
/// </summary>
/// <remarks>
/// History begins with a command of the log (<see cref="KvOperation.BeginHistory"/>). Until then, the state, its hash
/// and its snapshots have no revisions, and the history contains only the changes of the current command, so that they
/// can be taken back.
/// <para>
/// The present keys are in an <see cref="IKvStore"/>, and their old versions in the <see cref="KvHistory"/>.
/// <see cref="KvDispatch"/> takes a command through its session to <see cref="KvExecution"/>, which runs the request on
/// this state. A long request pauses between turns, see <see cref="KvSlices"/>. <see cref="KvStateMachine"/> is the
/// replica's view of all that.
/// </para>
/// </remarks>
internal sealed class KvState(KvOptions options, WorkMeter work, ScratchSpace? space)
{
    /// <summary>
    /// The compacted records that each write frees. A write adds one, and the deletion of its key may add another, so
    /// three outrun any workload.
    /// </summary>
    private const int DroppedPerWrite = 3;

    private readonly MemoryAccount _account = options.Memory ?? new MemoryAccount();
    private IEntriesCut? _cut;
    private long _recordsToDrop;
    private long _entriesBytes;

    // The first record of the history that the open cut needs.
    private long _firstInCut = long.MaxValue;

    public KvState(KvOptions options)
        : this(options, new WorkMeter(options.Sizes))
    {
    }

    private KvState(KvOptions options, WorkMeter work)
        : this(options, work, options.ValueMemory is { } memory ? new ScratchSpace(memory) { Work = work } : null)
    {
    }

    public Sizes Sizes { get; } = options.Sizes;

    public WorkMeter Work { get; } = work;

    /// <summary>Grows with each change of a key, also with one that is taken back.</summary>
    public long Changes { get; private set; }

    public IKvStore Store { get; } = options.Store switch
    {
        KvStoreKind.HashMap => new HashMapStore(options.Sizes, work),
        KvStoreKind.SkipList => new SkipListStore(work),
        _ => throw new ArgumentOutOfRangeException(nameof(options), options.Store, "No such store."),
    };

    /// <summary>
    /// Entries without a value for the keys whose deletion is the last change in the history. Reads of the past need
    /// them.
    /// </summary>
    public SortedStore Deleted { get; } = new(options.Sizes, work);

    /// <summary>The state's part in the account of the node.</summary>
    public StateMemory Memory => field ??= new StateMemory(this, _account);

    /// <summary>The memory of old entries copied for the open snapshot cut, except what can move to disk.</summary>
    public long SavedBytes => _cut?.SavedBytes ?? 0;

    public KvHistory History { get; } = new(options.Sizes, space, work);

    public ScratchSpace? Scratch => space;

    public KvPast Past => new(this);

    public RecentEvents Events => field ??= new();

    public KvLeases Leases { get; } = new(work);

    public KvAlarms Alarms { get; init; } = new();

    public RecordedFormat Format { get; } = new();

    public ClassState Class { get; } = new(options);

    public ClientSessions Sessions { get; set; } = new();

    /// <summary>The number of commands that have changed the store, plus one for an empty store with history.</summary>
    public long Revision { get; set; }

    /// <summary>The revision at which history began; 0: not yet. Keys without revisions were created by then.</summary>
    public long BeganAt { get; set; }

    /// <summary>Whether the revision must still be raised after a restore or a recovery.</summary>
    public RevisionRaise Raise { get; set; }

    /// <summary>The log's bytes of the command in progress. They never change, so a value can stay in them.</summary>
    public ReadOnlyMemory<byte> Command { get; set; }

    /// <summary>See <see cref="RecordBeforeSet"/>.</summary>
    public int EntriesWithoutValue { get; private set; }

    public bool IsClosed { get; private set; }

    public bool HasHistory => BeganAt > 0;

    /// <summary>Called when compacted records are left for <see cref="DropCompacted"/>.</summary>
    public Action? RecordsReleased { get; set; }

    public UnsavedChanges Unsaved => field ??= new UnsavedChanges(this, _account);

    /// <summary>The oldest revision that can be read.</summary>
    public long OldestRevision { get; set; }

    /// <summary>
    /// The approximate memory of the entries, leases and sessions. It depends only on the applied log. The history is
    /// not part of it, because it is limited separately.
    /// </summary>
    public long MemoryBytes => _entriesBytes + Sessions.MemoryBytes
        + (HasHistory ? ((long)KvEntry.MetadataBytes * Store.Count) + Leases.MemoryBytes : 0);

    /// <summary>The sum of the entries' digests.</summary>
    public ulong EntriesDigest { get; private set; }

    public ulong Hash
    {
        get
        {
            var hash = Class.AddTo(HashMixer.Mix(HashMixer.Mix(EntriesDigest, (ulong)Revision), Sessions.Digest));
            var history = Format.AddTo(HashMixer.Mix((ulong)BeganAt, (ulong)OldestRevision));
            if (Raise != RevisionRaise.None)
                history = HashMixer.Mix(history, (ulong)Raise);
            return HasHistory ? Alarms.AddTo(HashMixer.Mix(hash, HashMixer.Mix(history, Leases.Digest))) : hash;
        }
    }

    /// <summary>Runs a step that may read cold bytes, see <see cref="ColdReads"/>.</summary>
    /// <returns>False if it must be repeated in the next slice. The present one is over.</returns>
    public bool TryRead<TArgument, TResult>(
        TArgument argument, Func<TArgument, TResult> step, [MaybeNullWhen(false)] out TResult result)
    {
        if (space?.Reader is not { } reader)
        {
            result = step(argument);
            return true;
        }

        if (reader.TryRun(argument, step, out result))
            return true;
        Work.Budget.EndSlice();
        return false;
    }

    /// <summary>Adds an entry to the hash and the memory after a change.</summary>
    public void Include(KvEntry entry)
    {
        EntriesDigest += entry.StateDigest;
        _entriesBytes += entry.MemoryBytes;
        entry.LetMove(space);
        Memory.EntriesBytes += entry.ResidentBytes;
    }

    /// <summary>Begins to keep history.</summary>
    public void BeginHistory()
    {
        if (HasHistory)
            return;
        Revision = Math.Max(Revision, 1);
        BeganAt = OldestRevision = Revision;
    }

    /// <summary>
    /// Moves the revision ahead and ends the history there. So no revision gets a second meaning, and a watch from
    /// before fails instead of missing changes.
    /// </summary>
    public void Bump(long by)
    {
        BeginHistory();
        Revision = checked(Revision + by);
        Compact(Revision);
    }

    /// <summary>Raises the revision to a leader's <see cref="ClockRevision"/>, if that is due.</summary>
    public void RaiseTo(long clock)
    {
        if (Raise != RevisionRaise.Due)
            return;
        Bump(ClockRevision.BumpOf(Revision, clock));
        Raise = RevisionRaise.Done;
    }

    /// <summary>Changes or creates a key, as a part of the next revision.</summary>
    /// <param name="key">The key.</param>
    /// <param name="entry">Its entry; <see langword="null"/> if it is absent.</param>
    /// <param name="value">The new value, or what is appended.</param>
    /// <param name="change">Whether to replace or to extend the value.</param>
    /// <param name="lease">The lease with which the key ends; 0: none.</param>
    public void Write(KvKey key, KvEntry? entry, ReadOnlySpan<byte> value, KvChange change, long lease)
    {
        _cut?.BeforeWrite(key, entry, change);
        _recordsToDrop += DroppedPerWrite;
        Changes++;
        Work.Copy(value.Length);
        var last = entry is not null ? entry.LastRecord : Deleted.Count > 0 ? Deleted.Remove(key)?.LastRecord ?? 0 : 0;
        var old = change == KvChange.Overwrite && entry is not null ? InternalHistory.WithoutValue(entry) : entry;
        if (entry is not null)
            Exclude(entry);
        var record = History.Add(Revision + 1, key, old, last, change, mayTake: change != KvChange.Extend);
        var (created, version) = entry is null ? (Revision + 1, 1)
            : entry.ModRevision == 0 ? (BeganAt, 2)
            : (entry.CreateRevision, entry.Version + 1);
        if (entry is null)
            Store.Add(entry = new KvEntry(key));
        if (change == KvChange.Extend)
            entry.Append(value);
        else
            entry.Put(value, Command, space);
        if (HasHistory)
        {
            if (entry.Lease != lease)
                Leases.Move(entry, entry.Lease, lease);
            (entry.CreateRevision, entry.ModRevision, entry.Version) = (created, Revision + 1, version);
            (entry.Lease, entry.LastRecord) = (lease, record);
        }

        Include(entry);
    }

    /// <summary>Deletes a key, as a part of the next revision.</summary>
    public void Delete(KvEntry entry)
    {
        var key = entry.Key;
        _cut?.BeforeWrite(key, entry, KvChange.Delete);
        Changes++;
        Exclude(entry);
        var record = History.Add(Revision + 1, key, entry, entry.LastRecord, KvChange.Delete, mayTake: true);
        entry.Drop();
        Store.Remove(key);
        if (!HasHistory)
            return;
        Leases.Move(entry, entry.Lease, 0);
        // With a new entry for each key, a large deletion would spend a third of its time on getting memory.
        entry.Clear(key);
        entry.LastRecord = record;
        Deleted.Add(entry);
    }

    /// <summary>Reads all that <see cref="TakeBack"/> needs.</summary>
    /// <returns>The key of the latest change, and its state before that.</returns>
    public (KvKey Key, KvItem? Before) ReadLatestChange()
    {
        History.PeekNewest();
        var key = new KvKey(History.Read(History.Newest).KeyBytes);
        return (key, History.Before(History.Newest, key, Store.Find(key)));
    }

    /// <summary>Takes back the latest change.</summary>
    public void TakeBack(KvKey key, KvItem? before)
    {
        Set(key, before, HasHistory ? History.PreviousOfKey(History.Newest) : 0);
        History.TakeBack();
    }

    /// <summary>Records a change from a snapshot. The entry may lose its value, so <c>Set</c> must follow.</summary>
    public void RecordBeforeSet(KvKey key, KvEntry entry, long revision, KvChange change)
    {
        Memory.EntriesBytes -= entry.ResidentBytes;
        entry.LastRecord = History.Add(revision, key, entry, entry.LastRecord, change, mayTake: true);
        Memory.EntriesBytes += entry.ResidentBytes;
        EntriesWithoutValue += entry.HasLostValue ? 1 : 0;
    }

    /// <summary>Gives a key the state of another time, without a record in the history.</summary>
    /// <param name="key">The key.</param>
    /// <param name="item">Its state; <see langword="null"/> if it is absent.</param>
    /// <param name="lastRecord">Its last record in the history; 0 if there is none.</param>
    public void Set(KvKey key, KvItem? item, long lastRecord) =>
        Set(key, item, item.GetValueOrDefault().Value.Span, lastRecord);

    /// <summary>The same with a value beside the item, which spares a snapshot's reader a copy.</summary>
    public void Set(KvKey key, KvItem? item, ReadOnlySpan<byte> value, long lastRecord)
    {
        var entry = Store.Find(key);
        Changes++;
        Work.Copy(value.Length);
        EntriesWithoutValue -= entry is { HasLostValue: true } ? 1 : 0;
        if (entry is not null)
            Exclude(entry);
        Deleted.Remove(key);
        if (item is not { } state)
        {
            if (entry is not null)
                Leases.Move(entry, entry.Lease, 0);
            entry?.Drop();
            Store.Remove(key);
            if (lastRecord != 0)
                Deleted.Add(new KvEntry(key) { LastRecord = lastRecord });
            return;
        }

        if (entry is null)
            Store.Add(entry = new KvEntry(key));
        Restore(entry, value);
        Leases.Move(entry, entry.Lease, state.Lease);
        entry.SetMetadata(state);
        entry.LastRecord = lastRecord;
        Include(entry);
    }

    /// <summary>Gives an entry a value that no command has brought. Without history, no reader could wait.</summary>
    public void Restore(KvEntry entry, ReadOnlySpan<byte> value) =>
        entry.Put(value, command: default, HasHistory ? space : null);

    /// <summary>Ends the history before a revision.</summary>
    public void Compact(long revision)
    {
        OldestRevision = revision;
        History.Compact(revision);
    }

    /// <summary>Ends a command: frees compacted records, in proportion to the command's writes.</summary>
    public void TidyHistory()
    {
        if (!HasHistory)
        {
            _recordsToDrop = 0;
            History.Clear();
            return;
        }

        Unsaved.ForgetIfTooMany();
        _recordsToDrop += Sizes.DroppedRecords;
        TryFinishTidying();
    }

    /// <summary>Goes on with <see cref="TidyHistory"/> if its slice has ended too early.</summary>
    /// <returns>Whether it is done.</returns>
    public bool TryFinishTidying()
    {
        if (_recordsToDrop > 0)
            _recordsToDrop = DropCompacted(_recordsToDrop);
        return _recordsToDrop == 0;
    }

    /// <summary>Frees compacted records, and the deleted keys that they end. No command may be in progress.</summary>
    /// <returns>How many of them it has left for the next slice.</returns>
    public long DropCompacted(long mostRecords)
    {
        for (; mostRecords > 0 && !Work.IsSliceOver; mostRecords--)
        {
            var number = History.NextToDrop();
            if (number == 0)
                return 0;
            if (History.IsDelete(number) && !TryForgetDeletedKey(number))
            {
                mostRecords = 0;
                break;
            }

            History.Drop();
        }

        RecordsReleased?.Invoke();
        return History.CanDrop ? mostRecords : 0;
    }

    /// <summary>The open views and readers, each with the first record that it needs.</summary>
    public HistoryPins Pins { get; } = [];

    /// <summary>Keeps the records from one on, even after a compaction.</summary>
    public HistoryPin Pin(long position)
    {
        var pin = Pins.Add(position);
        KeepNeededHistory();
        return pin;
    }

    public void Unpin(HistoryPin pin)
    {
        Pins.Remove(pin);
        KeepNeededHistory();
    }

    /// <summary>Starts a consistent view of the entries.</summary>
    public IEntriesCut BeginCut()
    {
        if (_cut is not null)
            throw new InvalidOperationException("One cut at a time.");
        _firstInCut = History.Start;
        KeepNeededHistory();
        return _cut = HasHistory ? new PastEntries(this, History.BeginBlock()) : new FrozenEntries(Store, space);
    }

    /// <summary>Starts a consistent view of what has changed since the last snapshot.</summary>
    public ChangedEntries BeginCutOfChanges()
    {
        _firstInCut = Unsaved.FirstRecord;
        Unsaved.Restart();
        var changes = new ChangedEntries(this, _firstInCut, Unsaved.FirstRecord);
        _cut = changes;
        return changes;
    }

    public void EndCut()
    {
        Unsaved.EndOptional(isSaved: false);
        _cut?.Drop();
        _cut = null;
        Memory.EndCut();
        _firstInCut = long.MaxValue;
        KeepNeededHistory();
        if (IsClosed)
            space?.Close();
    }

    /// <summary>Closes the scratch file, at the end of an open cut. Then nobody may read the state.</summary>
    public void Close()
    {
        IsClosed = true;
        Memory.Dispose();
        if (_firstInCut == long.MaxValue)
            space?.Close();
    }

    /// <summary>Tells the history which compacted records snapshots and readers still need.</summary>
    public void KeepNeededHistory()
    {
        History.Kept = Math.Min(Math.Min(Unsaved.FirstRecord, _firstInCut), Pins.FirstPosition);
        if (History.CanDrop)
            RecordsReleased?.Invoke();
    }

    /// <returns>False if the record is on the disk. A command leaves it to a reader that can wait.</returns>
    private bool TryForgetDeletedKey(long number)
    {
        if (space is { Reader: null, Memory.IsOffLoop: true } && History.IsCold(number))
            return false;
        if (!TryRead((History, number), static at => new KvKey(at.History.Read(at.number).KeyBytes), out var key))
            return false;
        if (Deleted.Find(key)?.LastRecord == number)
            Deleted.Remove(key);
        return true;
    }

    /// <summary>Subtracts an entry from the hash and the memory before it changes or is removed.</summary>
    private void Exclude(KvEntry entry)
    {
        EntriesDigest -= entry.StateDigest;
        _entriesBytes -= entry.MemoryBytes;
        Memory.EntriesBytes -= entry.ResidentBytes;
    }

    /// <summary>Gives revisions to a key that was last written before history began.</summary>
    public KvItem Complete(in KvItem item) => item.ModRevision > 0 || !HasHistory
        ? item
        : item with { CreateRevision = BeganAt, ModRevision = BeganAt, Version = 1 };
}
