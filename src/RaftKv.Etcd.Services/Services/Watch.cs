using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>One watch of a <see cref="WatchSet"/>. It has no queue, only a place in the history.</summary>
/// <param name="id">Its id in the stream.</param>
/// <param name="request">What to watch.</param>
/// <param name="reader">Its place in the history.</param>
internal sealed class Watch(long id, WatchCreateRequest request, KvEventReader reader)
{
    /// <summary>The approximate memory of a watch and its wait, without the keys of its range.</summary>
    private const int ObjectsBytes = 768;

    private readonly bool _namesStart = request.StartRevision > 0;
    private readonly bool _wantsPuts = !request.Filters.Contains(WatchCreateRequest.Types.FilterType.Noput);
    private readonly bool _wantsDeletes = !request.Filters.Contains(WatchCreateRequest.Types.FilterType.Nodelete);

    // The fragments of a response whose last revision is not read to its end yet, and the size of the last one.
    private List<WatchResponse>? _unsent;
    private long _bytes;

    // The revision of that response's first event, and of the last event before it.
    private (long First, long Before) _unsentFrom;

    public long Id => id;

    /// <summary>The first revision that the client wants.</summary>
    public long Start { get; } = reader.Next;

    /// <summary>The revision of the last event, or the one before <see cref="Start"/>.</summary>
    public long LastEvent { get; private set; } = reader.Next - 1;

    /// <summary>Where a client resumes. Without a start or an event, Go's takes the revision of the creation.</summary>
    public long ResumesAt => LastEvent < Start && !_namesStart ? LastEvent : LastEvent + 1;

    /// <summary>See <see cref="MemoryOf"/>.</summary>
    public long MemoryBytes { get; } = MemoryOf(request);

    /// <summary>The approximate memory of the events in the next response.</summary>
    public long UnsentBytes { get; private set; }

    public KvScan Range => reader.Range;

    public bool WantsProgress { get; } = request.ProgressNotify;

    /// <summary>Whether it watches one key from a given revision, as the locks of etcd's clients do.</summary>
    public bool IsLikeWaiter { get; } = request is { StartRevision: > 0, RangeEnd.IsEmpty: true };

    public bool WantsFragments { get; } = request.Fragment;

    /// <summary>The client has, or does not want, all changes before this revision.</summary>
    public long Next => reader.Next;

    public KvEventReader Reader => reader;

    /// <summary>The latest wait for a change.</summary>
    public WaitingWatches.Waiting? Waiting { get; set; }

    /// <summary>Whether the watch has had no response since progress was last due.</summary>
    public bool IsSilent { get; set; } = true;

    /// <summary>Whether the stream has asked for room for the next changes, so that they may be long.</summary>
    public bool HasReserved { get; set; }

    /// <summary>The timestamp at which the next response has first lacked memory.</summary>
    public long? LacksMemorySince { get; set; }

    public bool HasEnded { get; set; }

    /// <summary>Whether the watch has read all its changes up to the store's present revision.</summary>
    public bool IsCurrent => Waiting is { IsWaiting: true };

    /// <summary>A revision up to which the client has all changes, even if further ones wait to be read.</summary>
    public long QuietThrough => UnsentBytes > 0 ? 0 : Math.Max(Next, Waiting?.Revision ?? 0) - 1;

    /// <summary>The approximate memory of a watch without events.</summary>
    public static long MemoryOf(WatchCreateRequest request) =>
        ObjectsBytes + request.Key.Length + (request.RangeEnd.IsEmpty ? request.Key : request.RangeEnd).Length;

    /// <summary>Adds changes to the next response, in fragments if it is large and the client wants that.</summary>
    /// <param name="changes">The changes, before the filters.</param>
    /// <param name="messages">Converts them.</param>
    /// <param name="header">The header, to know its size.</param>
    /// <param name="fragmentBytes">The size that only a fragment with a single event may reach.</param>
    /// <returns>The growth of <see cref="UnsentBytes"/>.</returns>
    public long Add(List<KvEvent> changes, EventMessages messages, ResponseHeader header, int fragmentBytes)
    {
        var before = UnsentBytes;
        foreach (var change in changes)
        {
            if (!(change.IsDelete ? _wantsDeletes : _wantsPuts))
                continue;
            var converted = messages.Of(change);
            if (_unsent is null)
                _unsentFrom = (change.Revision, LastEvent);
            var more = WantsFragments ? 1 + CodedOutputStream.ComputeMessageSize(converted) : 0;
            if (_unsent is null || (more > 0 && _bytes + more >= fragmentBytes))
            {
                (_unsent ??= []).Add(new WatchResponse { Header = header, WatchId = id, Fragment = true });
                _bytes = WantsFragments ? _unsent[^1].CalculateSize() : 0;
            }

            _unsent[^1].Events.Add(converted);
            LastEvent = converted.Kv.ModRevision;
            _bytes += more;
            var content = (long)change.Key.Length + converted.Kv.Value.Length + (converted.PrevKv?.Value.Length ?? 0);
            UnsentBytes += KvEvent.ObjectsBytes + content;
        }

        return UnsentBytes - before;
    }

    /// <summary>Forgets the events of the next response, so that they are read again.</summary>
    public void Rewind()
    {
        (_unsent, UnsentBytes, LastEvent) = (null, 0, _unsentFrom.Before);
        reader.RewindTo(_unsentFrom.First);
    }

    /// <summary>Ends the response. There is none if no change has passed the filters.</summary>
    public IReadOnlyList<WatchResponse> TakeResponse(ResponseHeader header)
    {
        (var fragments, _unsent) = (_unsent, null);
        UnsentBytes = 0;
        for (var i = 0; i < fragments?.Count; i++)
            fragments[i].Header = header;
        fragments?[^1].Fragment = false;
        return fragments ?? [];
    }
}
