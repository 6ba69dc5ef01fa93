using RaftKv.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>Checks the limit of slow readers from both sides. Each call gets a check when it arrives.</summary>
internal sealed class BacklogCheck(KvStateMachine store, Situations situations)
{
    private readonly CancellationToken _stateEnds = store.StateEnds;

    // A command that is applied in part may still take its records back.
    private readonly long _bytesBefore = BytesUpTo(store, store.Revision);

    /// <summary>Reports an etcd snapshot that exceeds the limit. Other reads fail only at their next slice.</summary>
    public static string? ExcessOf(KvStateMachine store) => store.State.Pins
        .Select(pin => pin.Owner).OfType<KvRevisionReader>()
        .Any(reader => CompactedBytes(store) - BytesUpTo(store, reader.Revision) > LimitOf(store))
            ? $"more than {LimitOf(store)} bytes of compacted history for an etcd snapshot"
            : null;

    /// <summary>The other checks take this error for an unknown outcome, which is always allowed.</summary>
    public void Judge(Exchange call, string error)
    {
        if (!error.Contains(ReaderBacklog.TooSlow, StringComparison.Ordinal) || _stateEnds.IsCancellationRequested)
            return;
        situations.Reach(Situation.ReadTooSlow);
        var bytes = Math.Max(0, CompactedBytes(store) - _bytesBefore);
        if (bytes <= LimitOf(store))
            throw new InvariantViolationException(
                EtcdProperties.SlowReads, $"{call} is called too slow, but keeps {bytes} of {LimitOf(store)} bytes");
    }

    private static long LimitOf(KvStateMachine store) =>
        store.QuotaBytes > 0 ? store.QuotaBytes : store.Sizes.BacklogBytes;

    private static long CompactedBytes(KvStateMachine store) => store.History.TotalBytes - store.History.Bytes;

    private static long BytesUpTo(KvStateMachine store, long revision) =>
        store.History.TotalBytes - store.History.BytesFrom(store.History.FirstOf(revision + 1));
}
