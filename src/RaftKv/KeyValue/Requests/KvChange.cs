namespace RaftKv.KeyValue;

/// <summary>The kinds of changes in a <see cref="KvHistory"/>.</summary>
internal enum KvChange
{
    /// <summary>The key gets a new value.</summary>
    Replace,

    /// <summary>The key gets a new value, and the old one is gone; see <see cref="InternalHistory"/>.</summary>
    Overwrite,

    /// <summary>The new value begins with the old one, or is the same.</summary>
    Extend,

    /// <summary>The key is deleted.</summary>
    Delete,
}
