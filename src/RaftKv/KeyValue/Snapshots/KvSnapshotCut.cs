using System.Buffers;
using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Scheduling;

namespace RaftKv.KeyValue;

/// <summary>
/// Writes a state as it was when this object was created, or what had changed since the last one, block by block (see
/// <see cref="KvSnapshot"/>). Only the small parts of sessions are copied at once.
/// </summary>
internal sealed class KvSnapshotCut : IOptionalCut, IPausingCut
{
    private readonly KvState _state;
    private readonly IEntriesCut _entries;
    private readonly ChangedEntries? _changes;
    private readonly ArrayBufferWriter<byte> _block = new();
    private readonly IEnumerator<(long Id, long TtlMs, long DueMs)>? _leases;
    private readonly IEnumerator<int> _sessions;
    private readonly RecordWalk? _history;
    private readonly ColdReads _cold = new();
    private readonly ArrayBufferWriter<byte> _hash = new();

    // Each call writes a part of the block, and returns whether the part of the snapshot is complete.
    private readonly Queue<Func<bool>> _parts;
    private readonly Task<ClassImage?>? _class;
    private int _classBytes;

    public KvSnapshotCut(KvState state, bool isChanges, bool isOptional = false)
    {
        if (state.Scratch is { Memory.Discards: true })
            throw new InvalidOperationException("A store that has discarded its values cannot be saved.");
        _state = state;
        var changedLeases = isChanges && SnapshotParts.AreIn(state) ? state.Leases.Changes : null;
        var leases = changedLeases?.Count ?? state.Leases.Count;
        var (entries, record) = ((long)state.Store.Count, state.History.Start);
        if (isChanges)
        {
            entries = state.Unsaved.SnapshotRevision;
            _changes = state.BeginCutOfChanges();
            _entries = _changes;
            record = Math.Max(record, _changes.First);
            _parts = new([WriteHistory, WriteEntries, WriteSessions]);
        }
        else
        {
            _entries = state.BeginCut();
            if (isOptional)
                state.Unsaved.BeginOptional();
            else
                state.Unsaved.Restart();
            _parts = new([WriteEntries, WriteSessions, WriteHistory]);
        }

        if (leases > 0 && SnapshotParts.AreIn(state))
        {
            _leases = (changedLeases?.All ?? state.Leases.All).GetEnumerator();
            _parts = new([WriteLeases, .. _parts]);
        }

        KvSnapshot.WriteHeader(state, entries, state.History.CountFrom(record), leases, _block);
        _sessions = new SessionsCut(state.Sessions, haveOwners: state.Format.IsRecorded).Write(_block);
        _history = state.HasHistory ? state.History.Cut(record) : null;
        KvSnapshot.WriteHash(state, _hash);
        if (!state.Class.HasVersion)
            return;
        _class = state.Class.SaveAsync();
        _parts.Enqueue(WriteClass);
    }

    private int BlockBytes => _state.Sizes.SnapshotBlockBytes;

    /// <summary>Begins a cut of the whole state that may be given up.</summary>
    /// <exception cref="IOException">The scratch file has failed. The state can go on.</exception>
    public static KvSnapshotCut Optional(KvState state)
    {
        try
        {
            return new KvSnapshotCut(state, isChanges: false, isOptional: true);
        }
        catch (IOException)
        {
            state.EndCut();
            throw;
        }
    }

    /// <summary>Waits until another thread has saved the class.</summary>
    /// <returns>Whether the cut can be written. If not, the log must stay.</returns>
    public async ValueTask<bool> WaitAsync() => _class is null || await _class is not null;

    public bool WriteNext(IBufferWriter<byte> writer)
    {
        // The writer takes one step in each turn, so it does not wait for its share.
        using var slice = _state.Work.Budget.LongReads.BeginSlice();
        var isComplete = _parts.Peek()();
        if (isComplete || _block.WrittenCount >= BlockBytes)
            EndBlock(_block, writer);
        if (isComplete)
            _parts.Dequeue();
        if (_parts.Count > 0)
            return true;
        EndBlock(_hash, writer);
        return false;
    }

    public bool WriteAvailable(IBufferWriter<byte> writer)
    {
        using (_cold.Enter(_state))
            return WriteNext(writer);
    }

    Task IPausingCut.WaitAsync() => _cold.LoadAsync();

    public void Confirm() => _state.Unsaved.EndOptional(isSaved: true);

    public void Dispose()
    {
        _state.EndCut();
        _leases?.Dispose();
        _sessions.Dispose();
    }

    private bool WriteLeases()
    {
        while (_block.WrittenCount < BlockBytes && !_state.Work.IsSliceOver)
        {
            _state.Work.Visit();
            if (!_leases!.MoveNext())
                return true;
            KvSnapshot.WriteLease(_leases.Current, _block);
        }

        return false;
    }

    private bool WriteEntries()
    {
        while (_block.WrittenCount < BlockBytes && !_state.Work.IsSliceOver)
        {
            _state.Work.Visit();
            var step = _entries.MoveNext();
            if (_changes is not null)
                KvSnapshot.WriteChange(step, _entries.Current, _block);
            else if (step == CutStep.Entry)
                KvSnapshot.WriteEntry(_entries.Current, _history is not null, _block);
            if (step == CutStep.End)
                return true;
        }

        return false;
    }

    private bool WriteSessions()
    {
        while (_block.WrittenCount < BlockBytes)
        {
            if (!_sessions.MoveNext())
                return true;
        }

        return false;
    }

    private bool WriteHistory()
    {
        while (_block.WrittenCount < BlockBytes && !_state.Work.IsSliceOver)
        {
            _state.Work.Visit();
            if (_state.TryRead(this, static cut => cut.TryWriteRecord(), out var hasRecord) && !hasRecord)
                return true;
        }

        return false;
    }

    /// <returns>False after the last one.</returns>
    private bool TryWriteRecord()
    {
        if (_history?.Read() is not { } record)
            return false;
        if (record.Previous < _changes?.First)
            HistoryRecord.WriteFirst(record, _block);
        else
            record.WriteTo(_block);
        _history.Advance();
        return true;
    }

    private bool WriteClass() => _class is { IsCompletedSuccessfully: true, Result: { } image }
        ? image.WriteBlock(_block, ref _classBytes, BlockBytes)
        : throw new IOException($"The class cannot be saved: {_state.Class.Object.SnapshotProblem}", _class!.Exception);

    private static void EndBlock(ArrayBufferWriter<byte> block, IBufferWriter<byte> writer)
    {
        if (block.WrittenCount == 0)
            return;
        BinaryPrimitives.WriteInt32LittleEndian(writer.GetSpan(sizeof(int)), block.WrittenCount);
        writer.Advance(sizeof(int));
        writer.Write(block.WrittenSpan);
        block.ResetWrittenCount();
    }
}
