namespace RaftKv.KeyValue;

/// <summary>A consistent view of entries, for a reader that takes its time.</summary>
internal interface IEntriesCut
{
    /// <summary>The entry read last; the value is valid until the store changes.</summary>
    KvItem Current { get; }

    /// <summary>Reads the next entry.</summary>
    CutStep MoveNext();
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
