using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>Checks that a slow reader keeps no more history than its limit.</summary>
internal static class BacklogCheck
{
    /// <summary>Reports an etcd snapshot that exceeds the limit. Other reads fail only at their next slice.</summary>
    public static string? ExcessOf(KvStateMachine store) => store.State.Pins
        .Select(pin => pin.Owner).OfType<KvRevisionReader>()
        .Any(reader => CompactedBytes(store) - BytesUpTo(store, reader.Revision) > LimitOf(store))
            ? $"more than {LimitOf(store)} bytes of compacted history for an etcd snapshot"
            : null;

    private static long LimitOf(KvStateMachine store) =>
        store.QuotaBytes > 0 ? store.QuotaBytes : store.Sizes.BacklogBytes;

    private static long CompactedBytes(KvStateMachine store) => store.History.TotalBytes - store.History.Bytes;

    private static long BytesUpTo(KvStateMachine store, long revision) =>
        store.History.TotalBytes - store.History.BytesFrom(store.History.FirstOf(revision + 1));
}
