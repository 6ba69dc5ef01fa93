using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>One watch of a <see cref="WatchSet"/>. It has no queue, only a place in the history.</summary>
/// <param name="id">Its id in the stream.</param>
/// <param name="request">What to watch.</param>
/// <param name="start">The first revision whose changes are wanted.</param>
internal sealed class Watch(long id, WatchCreateRequest request, long start)
{
    private readonly bool _wantsPuts = !request.Filters.Contains(WatchCreateRequest.Types.FilterType.Noput);
    private readonly bool _wantsDeletes = !request.Filters.Contains(WatchCreateRequest.Types.FilterType.Nodelete);
    private readonly bool _wantsPrevious = request.PrevKv;

    public long Id => id;

    public KvScan Range { get; } = RangeConversion.ToScan(request.Key, request.RangeEnd);

    public bool WantsProgress { get; } = request.ProgressNotify;

    public bool WantsFragments { get; } = request.Fragment;

    /// <summary>The client has, or does not want, all changes before this revision.</summary>
    public long Next { get; set; } = start;

    /// <summary>The latest wait for a change.</summary>
    public WaitingWatches.Waiting? Waiting { get; set; }

    /// <summary>Whether the watch has had no response since progress was last due.</summary>
    public bool IsSilent { get; set; } = true;

    public bool HasEnded { get; set; }

    /// <summary>Whether the watch has read all its changes up to the store's present revision.</summary>
    public bool IsCurrent => Waiting is { List: not null };

    public bool Wants(KvEvent change) => change.IsDelete ? _wantsDeletes : _wantsPuts;

    public Event ToEvent(KvEvent change) => new()
    {
        Type = change.IsDelete ? Event.Types.EventType.Delete : Event.Types.EventType.Put,
        Kv = RangeConversion.ToKeyValue(change.Item),
        PrevKv = _wantsPrevious && change.Previous is { } previous ? RangeConversion.ToKeyValue(previous) : null,
    };
}
