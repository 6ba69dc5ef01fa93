using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>Converts each of the <see cref="RecentEvents"/> once. So nobody may change a message.</summary>
internal sealed class EventMessages
{
    private const int Slots = 16;

    private readonly (KvEvent? Change, Event Message)[] _slots = new (KvEvent?, Event)[Slots];

    public Event Of(KvEvent change)
    {
        ref var slot = ref _slots[((2 * change.Revision) + (change.Previous is null ? 0 : 1)) & (Slots - 1)];
        if (ReferenceEquals(slot.Change, change))
            return slot.Message;
        var message = new Event
        {
            Type = change.IsDelete ? Event.Types.EventType.Delete : Event.Types.EventType.Put,
            Kv = RangeConversion.ToKeyValue(change.Item),
            PrevKv = change.Previous is { } previous ? RangeConversion.ToKeyValue(previous) : null,
        };
        if (RecentEvents.IsShort(change))
            slot = (change, message);
        return message;
    }
}
