using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.KeyValue;

/// <summary>
/// One client's session. It remembers the first results of writes until the client acknowledges them.
/// </summary>
/// <param name="client">The client's id.</param>
/// <param name="timeoutMs">How long the session lives without use, as the client was told when it opened.</param>
internal sealed class ClientSession(ClientId client, long timeoutMs)
{
    /// <summary>The memory for a session without its results, and for a result without its values.</summary>
    private const int OverheadBytes = 200;

    // The real memory of a session, of its list, of a slot in that list, and of what a result refers to.
    private const long ObjectBytes = 128;
    private const long ListBytes = 56;
    private const long SlotBytes = 88;
    private const long PartBytes = 64;
    private const long PageBytes = 72;
    private const long ItemBytes = 136;

    /// <summary>
    /// The largest list of results that is kept when it is empty. The next request needs only a small one.
    /// </summary>
    private const int RetainedResults = 4;

    // In order of the request id. There are rarely more than a few, because each request acknowledges earlier ones.
    private List<Remembered>? _results;
    private ulong _resultsDigest;
    private long _contentBytes;

    public ClientId Client { get; } = client;

    public long TimeoutMs { get; } = timeoutMs;

    /// <summary>The <see cref="SessionCaller.User"/> who alone may use the session; 0: it is not known yet.</summary>
    public ulong Owner { get; set; }

    /// <summary>Results of earlier requests have been dropped.</summary>
    public RequestId FirstUnacknowledged { get; private set; } = new(1);

    /// <summary>The log position of the session's last use.</summary>
    public LogIndex LastUsed { get; private set; }

    /// <summary>The time of the session's last use, see <see cref="KvCommand.TimeMs"/>.</summary>
    public long LastUsedMs { get; private set; }

    /// <summary>The group that the session was in last.</summary>
    public SessionsByUse? Group { get; set; }

    /// <summary>The previous session in order of use. Managed by <see cref="SessionsByUse"/>.</summary>
    public ClientSession? Older { get; set; }

    /// <summary>The next session in order of use. Managed by <see cref="SessionsByUse"/>.</summary>
    public ClientSession? Newer { get; set; }

    /// <summary>The length of the values that failed swaps and transactions have found.</summary>
    public long FoundBytes { get; private set; }

    /// <summary>Whether the client may retry a write that was applied, because it may lack the response.</summary>
    public bool HasResults => _results is { Count: > 0 };

    /// <summary>The approximate memory of the session. It depends only on the applied log.</summary>
    public long MemoryBytes { get; private set; } = OverheadBytes;

    /// <summary>The real memory. The quota counts each result of a transaction like a whole one.</summary>
    public long ResidentBytes =>
        ObjectBytes + (_results is null ? 0 : ListBytes + (SlotBytes * _results.Capacity)) + _contentBytes + FoundBytes;

    public IReadOnlyList<Remembered> Results => _results ?? (IReadOnlyList<Remembered>)[];

    /// <summary>The session's part of the state hash.</summary>
    public ulong Digest => HashMixer.Mix(
        HashMixer.Mix(Client.Value ^ Owner, HashMixer.Mix((ulong)LastUsed.Value, (ulong)LastUsedMs)),
        HashMixer.Mix((ulong)TimeoutMs, HashMixer.Mix(FirstUnacknowledged.Value, _resultsDigest)));

    public void Use(LogIndex index, long timeMs, RequestId firstUnacknowledged)
    {
        (LastUsed, LastUsedMs) = (index, timeMs);
        if (firstUnacknowledged.Value <= FirstUnacknowledged.Value)
            return;
        FirstUnacknowledged = firstUnacknowledged;
        if (_results is null)
            return;
        var acknowledged = PositionOf(firstUnacknowledged);
        for (var i = 0; i < acknowledged; i++)
        {
            _resultsDigest -= _results[i].Digest;
            _contentBytes -= ContentBytesOf(_results[i].Result);
            FoundBytes -= Found(_results[i].Result);
            MemoryBytes -= MemoryBytesOf(_results[i].Result);
        }

        _results.RemoveRange(0, acknowledged);
        if (Assertions.AreOn && _results.Count == 0 && (FoundBytes, _contentBytes) != (0, 0))
            throw Assertions.Failed($"a session without results counts {FoundBytes} and {_contentBytes} bytes");
        if (_results is { Count: 0, Capacity: > RetainedResults })
            _results = null;
    }

    public bool TryRecall(RequestId request, out Remembered first)
    {
        var position = PositionOf(request);
        var found = position < Results.Count && Results[position].Request == request;
        first = found ? Results[position] : default;
        return found;
    }

    public void Remember(in Remembered remembered)
    {
        var (request, result, _) = remembered;
        _results ??= new List<Remembered>(1);
        _results.Insert(PositionOf(request), remembered);
        _resultsDigest += remembered.Digest;
        _contentBytes += ContentBytesOf(result);
        FoundBytes += Found(result);
        MemoryBytes += MemoryBytesOf(result);
    }

    private static long MemoryBytesOf(in KvResult result) =>
        (OverheadBytes * Count(result)) + Found(result);

    private static long ContentBytesOf(in KvResult result)
    {
        if (!result.HasContent)
            return 0;
        var bytes = result.Page is { } page ? PageBytes + (ItemBytes * page.Items.Count) : PartBytes;
        foreach (var each in result.Results ?? [])
            bytes += PartBytes + ContentBytesOf(each);
        return bytes;
    }

    /// <summary>The number of results, items and leases.</summary>
    private static long Count(in KvResult result)
    {
        if (!result.HasContent)
            return 1;
        long count = 1 + (result.Page?.Items.Count ?? 0) + (result.Leases?.Count ?? 0);
        foreach (var each in result.Results ?? [])
            count += Count(each);
        return count;
    }

    private static long Found(in KvResult result)
    {
        long bytes = result.Value?.Length ?? 0;
        if (!result.HasContent)
            return bytes;
        foreach (var item in result.Page?.Items ?? [])
            bytes += item.Key.Length + item.Value.Length;
        foreach (var each in result.Results ?? [])
            bytes += Found(each);
        return bytes;
    }

    private int PositionOf(RequestId request)
    {
        var position = Results.Count;
        while (position > 0 && Results[position - 1].Request.Value >= request.Value)
            position--;
        return position;
    }

    /// <summary>A write's first result, with its <see cref="SessionCaller.Request"/> or 0.</summary>
    internal readonly record struct Remembered(RequestId Request, KvResult Result, ulong RequestHash)
    {
        public ulong Digest { get; } = HashMixer.Mix(Request.Value ^ RequestHash, KvResultCodec.Digest(Result));

        /// <summary>
        /// Whether the owner of the session may have the result. The leader has checked the permissions for the request
        /// that it got now, which says nothing about the result of another one.
        /// </summary>
        public bool IsFor(SessionCaller caller) =>
            RequestHash != 0 ? RequestHash == caller.Request : caller.MayReadAll || Found(Result) == 0;
    }
}
