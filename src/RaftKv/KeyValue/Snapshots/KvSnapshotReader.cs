namespace RaftKv.KeyValue;

/// <summary>
/// Builds a state from the blocks of a <see cref="KvSnapshotCut"/>, and of cuts of changes after it. Rejects everything
/// else.
/// </summary>
internal sealed class KvSnapshotReader
{
    private readonly KvState _state;
    private SessionsReader _sessions;
    private LeasesReader _leases;
    private long _firstChange;
    private Expected _expected = Expected.Header;
    private ulong _entriesLeft;
    private ulong _recordsLeft;
    private long _revision;
    private KvKey? _previousKey;
    private bool _isOfVersion4;
    private bool _hasClass;

    public KvSnapshotReader(KvOptions options)
    {
        _state = new KvState(options);
        _leases = new LeasesReader(_state, isChanges: false);
        _sessions = new SessionsReader(_state.Sessions, _state.Format);
    }

    /// <summary>The state, as far as it has been read.</summary>
    public KvState State => _state;

    private enum Expected
    {
        Header,
        Leases,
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
        _leases = new LeasesReader(state, isChanges: true);
        (_expected, _revision, _firstChange) = (Expected.Header, state.Revision + 1, state.History.BeginBlock());
    }

    /// <exception cref="InvalidDataException">The block is invalid; the message says where and why.</exception>
    public void ReadBlock(ReadOnlySpan<byte> block)
    {
        var reader = new SpanReader(block, "key-value snapshot");
        switch (_expected)
        {
            case Expected.Header:
                _isOfVersion4 = block is [KvSnapshot.Version4, ..];
                (_entriesLeft, _recordsLeft) = KvSnapshot.ReadHeader(ref reader, block, _state, _leases);
                ReadLeases(ref reader, block);
                break;
            case Expected.Leases:
                ReadLeases(ref reader, block);
                break;
            case Expected.Entries:
                ReadEntries(ref reader, block);
                break;
            case Expected.Sessions:
                _sessions.Read(ref reader, block, _isOfVersion4);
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
                // The hash of version 4 includes the sentences of rejections, which are gone now.
                if (_isOfVersion4 && _sessions.HasRejections)
                    reader.Fixed64("state hash");
                else
                    KvSnapshot.ReadHash(ref reader, _state);
                _expected = Expected.Nothing;
                break;
            default:
                throw reader.Malformed("the end", "is followed by another block");
        }

        reader.End();
    }

    /// <exception cref="InvalidDataException">Blocks are missing.</exception>
    public KvState Complete() => _expected == Expected.Nothing
        ? _state
        : throw new InvalidDataException("Malformed key-value snapshot: blocks are missing at its end.");

    private void ReadLeases(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        _leases.Read(ref reader);
        if (!_leases.IsComplete)
            _expected = Expected.Leases;
        else if (_leases.IsChanges)
            ReadRecords(ref reader, block);
        else
            ReadEntries(ref reader, block);
    }

    private void ReadEntries(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        if (_leases.IsChanges)
        {
            ReadChanges(ref reader, block);
            return;
        }

        for (; reader.Remaining > 0 && _entriesLeft > 0; _entriesLeft--)
            KvSnapshot.ReadEntry(ref reader, block, _state, ref _previousKey, _isOfVersion4);
        _expected = _entriesLeft > 0 ? Expected.Entries : Expected.Sessions;
    }

    private void ReadRecords(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        for (; reader.Remaining > 0 && _recordsLeft > 0; _recordsLeft--)
            KvSnapshot.ReadRecord(ref reader, block, _state, _firstChange, ref _revision);
        _expected = _recordsLeft > 0 ? Expected.History : _leases.IsChanges ? Expected.Entries : Expected.Hash;
    }

    private void ReadChanges(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        _expected = Expected.Entries;
        while (reader.Remaining > 0 && _expected == Expected.Entries)
        {
            if (!KvSnapshot.ReadChange(ref reader, block, _state))
                _expected = Expected.Sessions;
        }

        if (_expected != Expected.Sessions)
            return;
        if (_state.EntriesWithoutValue > 0)
            throw reader.Malformed("changes", "lack a key that the history has changed");
        _leases.RemoveEnded(ref reader);
    }
}
