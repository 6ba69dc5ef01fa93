namespace RaftKv.KeyValue;

/// <summary>
/// The last short events that were read, so that all watchers of a change share one. A long value is shared anyway.
/// </summary>
internal sealed class RecentEvents
{
    private const int Slots = 16;
    private const int MostBytes = 16 * 1024;

    private readonly Slot[] _slots = new Slot[Slots];

    /// <summary>Whether an event may be kept outside the account of memory, among a few others.</summary>
    public static bool IsShort(KvEvent change) => KvEventReader.BytesOf(change) <= MostBytes;

    public KvEvent? Find(long record, KvPrevious previous) =>
        _slots[SlotOf(record, previous)] is var slot && (slot.Record, slot.Previous) == (record, previous)
            ? slot.Event
            : null;

    public void Add(long record, KvPrevious previous, KvEvent change)
    {
        if (IsShort(change))
            _slots[SlotOf(record, previous)] = new Slot(record, previous, change);
    }

    /// <summary>Forgets all, because records have changed.</summary>
    public void Clear() => Array.Clear(_slots);

    private static long SlotOf(long record, KvPrevious previous) => (record + (Slots / 3 * (int)previous)) % Slots;

    private readonly record struct Slot(long Record, KvPrevious Previous, KvEvent? Event);
}
