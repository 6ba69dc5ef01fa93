using RaftKv.Etcd.Exit;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>Keeps the changes that a stream of watches reads for one flush within the memory that it has got.</summary>
/// <param name="allowance">See <see cref="ExitQueue.AllowanceOf"/>.</param>
/// <param name="reservedBytes">The memory that the previous batch has <see cref="Wanted"/>.</param>
/// <param name="shortBytes">See <see cref="EtcdLimits.SmallAnswerBytes"/>.</param>
internal sealed class EventBatch(long allowance, long reservedBytes, int shortBytes)
{
    /// <summary>The memory of a response and its header, without its events.</summary>
    private const int ResponseBytes = 160;

    private readonly long _mostBytes = Math.Max(allowance, shortBytes);
    private long _readBytes;
    private bool _hasPutBack;

    /// <summary>The approximate memory of the events in the responses.</summary>
    public long EventBytes { get; set; }

    /// <summary>The memory of a long revision. Reserve it before the next batch.</summary>
    public AnswerSize? Wanted { get; private set; }

    /// <summary>Whether a watch has given a long revision up for now. Pause before the next batch.</summary>
    public bool LacksMemory { get; set; }

    /// <summary>Whether further changes must be left to the next batch.</summary>
    public bool IsFull => _hasPutBack || _readBytes > _mostBytes;

    /// <summary>Whether the responses have a revision whose size was not known when its read began.</summary>
    public bool IsOverdrawn => EventBytes > _mostBytes + shortBytes + reservedBytes;

    /// <summary>Whether another request may be answered after so many responses.</summary>
    public bool HasRoomAfter(int responses) => ResponseBytes * responses <= _mostBytes;

    /// <summary>The approximate memory of the events in so many responses.</summary>
    public long BytesWith(int responses) => EventBytes + (ResponseBytes * responses);

    /// <summary>Reads the next changes of a watch, as far as they fit.</summary>
    public List<KvEvent> Read(Watch watch)
    {
        var reader = watch.Reader;
        var isGranted = watch.HasReserved || reader.IsWithinRevision;
        var changes = new List<KvEvent>();
        _readBytes += reader.Read(changes, isGranted ? 0 : _mostBytes - _readBytes, KvEvent.ObjectsBytes);
        watch.HasReserved &= changes.Count == 0;
        if (!isGranted && changes.Count > 0 && (IsFull || reader.IsWithinLongRevision))
            PutBackLongRevision(watch, changes);
        return changes;
    }

    /// <summary>The size of a revision shows only when it is read, so the last one may not fit.</summary>
    private void PutBackLongRevision(Watch watch, List<KvEvent> changes)
    {
        var revision = changes[^1].Revision;
        var first = changes.FindIndex(change => change.Revision == revision);
        var bytes = changes.Skip(first).Sum(change => KvEvent.ObjectsBytes + KvEventReader.BytesOf(change));
        if (bytes <= shortBytes)
            return;
        var isPartial = watch.Reader.IsWithinRevision;
        changes.RemoveRange(first, changes.Count - first);
        watch.Reader.RewindTo(revision);
        _hasPutBack = true;
        if (!isPartial && bytes <= _mostBytes)
            return;
        watch.HasReserved = true;
        Wanted = new AnswerSize(bytes, bytes, IsUnknown: isPartial);
    }
}
