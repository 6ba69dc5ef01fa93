using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Limits the memory of the changes that are on their way to watchers. When it is full, streams wait for their turn,
/// and those whose clients have stopped reading are ended. Their clients resume the watches without losing a change.
/// </summary>
internal sealed class EventMemory(Store store)
{
    private readonly MemoryAccount _account = store.Server.Node.Memory;

    // Both are in the order of their arrival.
    private readonly LinkedList<(Call Call, long Since)> _sending = [];
    private readonly LinkedList<Signal> _waiting = [];

    /// <summary>Whether a stream may read further changes.</summary>
    public bool HasRoom => _account.BytesOf(MemoryUse.Events) < _account.ShareOf(MemoryUse.Events);

    /// <summary>The bytes of changes that a stream may read. The more streams wait, the less each takes.</summary>
    public long BytesPerTurn => 1 + (_account.ShareOf(MemoryUse.Events) / 4 / (_waiting.Count + 1));

    private TimeSpan StallTimeout => store.Limits.RequestTimeout / 5;

    /// <summary>Waits until there is room, and the streams that came earlier have had their turn.</summary>
    public async ValueTask WaitForRoomAsync(CancellationToken cancellationToken)
    {
        if (HasRoom && _waiting.Count == 0)
            return;
        var place = _waiting.AddLast(new Signal());
        try
        {
            while (place != _waiting.First)
                await place.Value.WaitAsync(cancellationToken);
            while (!HasRoom)
            {
                EndStalledStreams();
                using var timer = store.Platform.Time.CreateTimer(
                    _ => place.Value.Set(), null, StallTimeout / 4, Timeout.InfiniteTimeSpan);
                await place.Value.WaitAsync(cancellationToken);
            }
        }
        finally
        {
            _waiting.Remove(place);
            _waiting.First?.Value.Set();
        }
    }

    /// <summary>Sends the responses of a call, and holds their memory until its connection has taken them.</summary>
    public async Task FlushAsync(Call call, long bytes)
    {
        var place = _sending.AddLast((call, store.Platform.Time.GetTimestamp()));
        _account.Add(MemoryUse.Events, bytes);
        try
        {
            await call.FlushAsync();
        }
        finally
        {
            _account.Add(MemoryUse.Events, -bytes);
            _sending.Remove(place);
            _waiting.First?.Value.Set();
        }
    }

    private void EndStalledStreams()
    {
        var time = store.Platform.Time;
        var stalled = _sending.TakeWhile(stream => time.GetElapsedTime(stream.Since) >= StallTimeout).ToList();
        foreach (var (call, _) in stalled.Where(stream => !stream.Call.IsEnding))
            call.CancelSoon(EtcdException.Of(GrpcStatus.Unavailable, "the client does not read its watches"));
    }
}
