using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Collects the reply to a Clerk's watch, a slice at a time. It never splits a revision.</summary>
internal sealed class EventPage(
    KvStateMachine machine, KvEventReader reader, ReadScope scope, LiveSettings settings, int maxBodyBytes)
{
    private const int FewChanges = 8;

    private readonly List<KvEvent> _changes = [];
    private long _bytes;

    /// <summary>The revision up to which the range has no changes. The reader may have passed some.</summary>
    public long QuietThrough => (_changes.Count > 0 ? _changes[0].Revision : reader.Next) - 1;

    /// <summary>A short page waits for the disk, because a round trip for each change would take longer.</summary>
    private bool IsComplete => _changes.Count > 0 && !reader.IsWithinRevision
        && (!reader.WaitsForDisk || _changes.Count >= FewChanges || _bytes >= MemoryAccount.SmallBytes);

    /// <summary>Reads further changes.</summary>
    /// <returns>The reply; <see langword="null"/> if it has no change yet, or only a part of a revision.</returns>
    public KvReply? ReadSlice()
    {
        if (reader.Refusal is { } refusal)
            return _changes.Count > 0 && !reader.IsWithinRevision ? ToReply() : new KvReply(refusal);
        using (machine.Turns.Watches.BeginSlice())
        using (scope.Cold.Enter(machine.State))
            _bytes += reader.Read(_changes, settings.Limits.MaxScanBytes);
        if (!reader.IsWithinLongRevision)
            return IsComplete ? ToReply() : null;
        var memory = _bytes + (KvEvent.ObjectsBytes * _changes.Count);
        var mostMemory = scope.MostEventBytes;
        if (memory > mostMemory)
            return Rejected($"the changes of one revision need more than {mostMemory} bytes of memory");
        if (_bytes > maxBodyBytes)
            return Rejected($"the result exceeds MaxBodyBytes: one revision has more than {maxBodyBytes} bytes");
        return scope.ReserveOrRefuse(memory);
    }

    /// <summary>Frees the changes that were read. The next slice begins with them again.</summary>
    public void Rewind()
    {
        reader.RewindTo(_changes[0].Revision);
        _changes.Clear();
        _changes.TrimExcess();
        _bytes = 0;
        scope.TryReserve(0);
    }

    /// <summary>Makes the reply from the changes so far.</summary>
    public KvReply ToReply() =>
        new(KvResult.Applied(machine.Revision) with { Events = new KvEvents(_changes, reader.Next - 1) });

    private static KvReply Rejected(string reason) => new(KvResult.Rejected(reason));
}
