namespace RaftKv.KeyValue;

/// <summary>A consistent view of entries, for a reader that takes its time.</summary>
internal interface IEntriesCut
{
    /// <summary>The entry read last; the value is valid until the store changes.</summary>
    KvItem Current { get; }

    /// <summary>The memory of the copies that the view has made, as far as it cannot move to the disk.</summary>
    long SavedBytes => 0;

    /// <summary>Reads the next entry.</summary>
    CutStep MoveNext();

    /// <summary>Saves what the view needs before a key changes. The entry is null if the key is absent.</summary>
    void BeforeWrite(KvKey key, KvEntry? entry, KvChange change);

    /// <summary>Frees the copies that were not read.</summary>
    void Drop()
    {
    }
}

/// <summary>The result of <see cref="IEntriesCut.MoveNext"/>.</summary>
internal enum CutStep
{
    /// <summary><see cref="IEntriesCut.Current"/> is the next entry.</summary>
    Entry,

    /// <summary>The key was absent at the time of the cut.</summary>
    Absent,

    /// <summary>There is nothing to write in this step.</summary>
    Nothing,

    /// <summary>There are no more entries.</summary>
    End,
}
