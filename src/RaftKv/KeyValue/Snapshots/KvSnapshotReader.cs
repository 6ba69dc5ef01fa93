namespace RaftKv.KeyValue;

/// <summary>
/// Builds a state from the blocks of a <see cref="KvSnapshotCut"/>, and of cuts of changes after it. Rejects everything
/// else.
/// </summary>
internal sealed class KvSnapshotReader
{
    private readonly KvState _state;
    private SessionsReader _sessions;

    // The leases that have ended since the other snapshot; null: no changes are read.
    private SortedSet<long>? _endedLeases;
    private long _firstChange;
    private Expected _expected = Expected.Header;
    private ulong _entriesLeft;
    private ulong _recordsLeft;
    private long _revision;
    private KvKey? _previousKey;
    private bool _isOfFirstRelease;
    private bool _hasClass;

    public KvSnapshotReader(KvOptions options)
    {
        _state = new KvState(options);
        _sessions = new SessionsReader(_state.Sessions, _state.Format);
    }

    /// <summary>The state, as far as it has been read.</summary>
    public KvState State => _state;

    private enum Expected
    {
        Header,
        Entries,
        Sessions,
        History,
        Hash,
        Nothing,
    }

    /// <summary>Expects the changes since the state that was read so far.</summary>
    /// <exception cref="InvalidDataException">Blocks are missing.</exception>
    public void BeginChanges()
    {
        var state = Complete();
        state.Sessions = new ClientSessions();
        _sessions = new SessionsReader(state.Sessions, state.Format);
        _endedLeases = [.. state.Leases.All.Select(lease => lease.Id)];
        (_expected, _revision, _firstChange) = (Expected.Header, state.Revision + 1, state.History.BeginBlock());
    }

    /// <exception cref="InvalidDataException">The block is invalid; the message says where and why.</exception>
    public void ReadBlock(ReadOnlySpan<byte> block)
    {
        var reader = new SpanReader(block, "key-value snapshot");
        switch (_expected)
        {
            case Expected.Header:
                _isOfFirstRelease = block is [KvSnapshot.FirstRelease, ..];
                (_entriesLeft, _recordsLeft) = KvSnapshot.ReadHeader(ref reader, block, _state, _endedLeases);
                if (_endedLeases is null)
                    ReadEntries(ref reader, block);
                else
                    ReadRecords(ref reader, block);
                break;
            case Expected.Entries:
                ReadEntries(ref reader, block);
                break;
            case Expected.Sessions:
                _sessions.Read(ref reader, block, _isOfFirstRelease);
                if (_sessions.IsComplete)
                    _expected = _recordsLeft > 0 ? Expected.History : Expected.Hash;
                break;
            case Expected.History:
                ReadRecords(ref reader, block);
                break;
            case Expected.Hash when _state.Class.HasVersion && !_hasClass:
                _hasClass = _state.Class.ReadBlock(ref reader, block);
                break;
            case Expected.Hash:
                // The hash of the first release includes the sentences of rejections, which are gone now.
                if (_isOfFirstRelease && _sessions.HasRejections)
                    reader.Fixed64("state hash");
                else
                    KvSnapshot.ReadHash(ref reader, _state);
                _expected = Expected.Nothing;
                break;
            default:
                throw reader.Malformed("the end", "is followed by another block");
        }

        reader.End();
        if (!_state.IsClosed)
            _state.Memory.MeasureRestore();
    }

    /// <exception cref="InvalidDataException">Blocks are missing.</exception>
    public KvState Complete() => _expected == Expected.Nothing
        ? _state
        : throw new InvalidDataException("Malformed key-value snapshot: blocks are missing at its end.");

    private void ReadEntries(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        if (_endedLeases is not null)
        {
            ReadChanges(ref reader, block, _endedLeases);
            return;
        }

        for (; reader.Remaining > 0 && _entriesLeft > 0; _entriesLeft--)
            KvSnapshot.ReadEntry(ref reader, block, _state, ref _previousKey, _isOfFirstRelease);
        _expected = _entriesLeft > 0 ? Expected.Entries : Expected.Sessions;
    }

    private void ReadRecords(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        for (; reader.Remaining > 0 && _recordsLeft > 0; _recordsLeft--)
            KvSnapshot.ReadRecord(ref reader, block, _state, _firstChange, ref _revision);
        _expected = _recordsLeft > 0 ? Expected.History : _endedLeases is null ? Expected.Hash : Expected.Entries;
    }

    private void ReadChanges(ref SpanReader reader, ReadOnlySpan<byte> block, SortedSet<long> endedLeases)
    {
        _expected = Expected.Entries;
        while (reader.Remaining > 0 && _expected == Expected.Entries)
        {
            if (!KvSnapshot.ReadChange(ref reader, block, _state))
                _expected = Expected.Sessions;
        }

        if (_expected != Expected.Sessions)
            return;
        foreach (var lease in endedLeases)
        {
            if (_state.Leases.FirstKeyOf(lease) is not null)
                throw reader.Malformed("lease", $"{lease} has ended, but not its keys");
            _state.Leases.Remove(lease);
        }
    }
}
