namespace RaftKv.KeyValue;

/// <summary>A change of a key, for those who watch it.</summary>
/// <param name="Item">
/// The key after the change. After a deletion, it has only the key and the <see cref="KvItem.ModRevision"/> of the
/// deletion.
/// </param>
/// <param name="Previous">
/// The key before the change; <see langword="null"/> if the change created it. A deletion at the compacted revision
/// lacks it after <c>etcdctl defrag</c>, and after the import of a snapshot of etcd.
/// </param>
public sealed record KvEvent(KvItem Item, KvItem? Previous)
{
    /// <summary>The approximate memory of an event without the bytes of its key and values.</summary>
    internal const long ObjectsBytes = 256;

    /// <summary>Whether the key was deleted, by a client or because its lease ended.</summary>
    public bool IsDelete => Item.Version == 0;

    /// <summary>The key.</summary>
    public KvKey Key => Item.Key;

    /// <summary>The revision of the change. One transaction can change several keys at one revision.</summary>
    public long Revision => Item.ModRevision;
}

/// <summary>The changes in a range from one revision to another.</summary>
/// <param name="Changes">The changes in order. Those of one revision are never separated.</param>
/// <param name="Revision">
/// There is no other change up to this revision. To continue, ask for the changes from the next revision on.
/// </param>
public sealed record KvEvents(IReadOnlyList<KvEvent> Changes, long Revision);
