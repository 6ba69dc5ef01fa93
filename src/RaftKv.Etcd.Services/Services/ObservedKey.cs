using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>
/// A key of an election at one revision. It lacks a long value, because an observer may wait for its client, and each
/// would hold a copy meanwhile.
/// </summary>
internal sealed record ObservedKey(KvItem Item, long Revision, bool HasValue, bool IsDelete = false)
{
    public static ObservedKey Of(KvItem item, long revision, EtcdLimits limits) =>
        item.Value.Length <= limits.SmallAnswerBytes
            ? new ObservedKey(item, revision, HasValue: true)
            : new ObservedKey(item with { Value = default }, revision, HasValue: false);

    public static ObservedKey Of(KvEvent change, EtcdLimits limits) =>
        Of(change.Item, change.Revision, limits) with { IsDelete = change.IsDelete };
}
