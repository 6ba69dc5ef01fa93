using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>Reads the output of <see cref="SessionsCut"/>, in any number of blocks of whole items.</summary>
internal sealed class SessionsReader(ClientSessions sessions, RecordedFormat format)
{
    private bool _isOfVersion4;
    private bool _hasBegun;
    private ulong _groupsLeft;
    private (bool HaveResults, long TimeoutMs) _group;
    private ulong _sessionsLeft;
    private ulong _index;
    private ulong _lastUsedMs;
    private ClientSession? _session;
    private ulong _resultsLeft;
    private ulong _lastRequest;

    public bool IsComplete => _hasBegun && (_groupsLeft, _sessionsLeft, _resultsLeft) == (0, 0, 0);

    /// <summary>Whether a remembered result so far is a rejection.</summary>
    public bool HasRejections { get; private set; }

    public void Read(ref SpanReader reader, ReadOnlySpan<byte> block, bool isOfVersion4)
    {
        _isOfVersion4 = isOfVersion4;
        if (!_hasBegun)
            Begin(ref reader);
        while (reader.Remaining > 0 && !IsComplete)
        {
            if (_resultsLeft > 0)
                ReadResult(ref reader, block);
            else if (_sessionsLeft > 0)
                ReadSession(ref reader);
            else
                ReadGroup(ref reader);
        }
    }

    private void Begin(ref SpanReader reader)
    {
        var now = reader.Varint("time");
        if (now > long.MaxValue)
            throw reader.Malformed("time", $"is {now} ms");
        sessions.StartAt((long)now);
        _groupsLeft = reader.Varint("number of session groups");
        _hasBegun = true;
    }

    private void ReadGroup(ref SpanReader reader)
    {
        var haveResults = !_isOfVersion4 && reader.Flag("whether sessions have results");
        var group = (haveResults, KvLimitsCodec.Timeout(ref reader));
        if (group.CompareTo(_group) <= 0)
            throw reader.Malformed("session timeout", "is out of order");
        _sessionsLeft = reader.Varint("number of sessions");
        if (_sessionsLeft == 0)
            throw reader.Malformed("number of sessions", "is 0");
        (_group, _index, _lastUsedMs) = (group, 0, 0);
        _groupsLeft--;
    }

    private void ReadSession(ref SpanReader reader)
    {
        _session = new ClientSession(new ClientId(reader.Fixed64("client id")), _group.TimeoutMs);
        if (sessions.Contains(_session.Client))
            throw reader.Malformed("client id", "occurs twice");
        var further = reader.Varint("last use");
        if (further == 0 || further > long.MaxValue - _index)
            throw reader.Malformed("last use", "is out of order");
        var later = reader.Varint("time of last use");
        if (later > (ulong)sessions.NowMs - _lastUsedMs)
            throw reader.Malformed("time of last use", "lies ahead");
        var first = reader.Varint("first unacknowledged request");
        if (first == 0)
            throw reader.Malformed("first unacknowledged request", "is 0");
        (_index, _lastUsedMs, _lastRequest) = (_index + further, _lastUsedMs + later, first - 1);
        _resultsLeft = reader.Varint("number of results");
        if (!_isOfVersion4 && _resultsLeft > 0 != _group.HaveResults)
            throw reader.Malformed("number of results", $"is {_resultsLeft}");
        _session.Owner = format.IsRecorded ? reader.Varint("owner") : 0;
        _session.Use(new LogIndex((long)_index), (long)_lastUsedMs, new RequestId(first));
        sessions.Add(_session);
        _sessionsLeft--;
    }

    private void ReadResult(ref SpanReader reader, ReadOnlySpan<byte> block)
    {
        var request = reader.Varint("request id");
        if (request <= _lastRequest)
            throw reader.Malformed("request id", "is out of order");
        _lastRequest = request;
        var requestHash = format.IsRecorded ? reader.Varint("hash of the request") : 0;
        var result = KvResultCodec.Read(ref reader, block, isOfVersion4: _isOfVersion4);
        HasRejections |= result.Status == KvStatus.Rejected;
        sessions.Remember(_session!, new(new RequestId(request), result, requestHash));
        _resultsLeft--;
    }
}
