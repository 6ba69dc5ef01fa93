using System.ComponentModel;

namespace RaftKv.Linearizability.Models;

/// <summary>A key that a scan found, or the answer to one operation of a transaction.</summary>
/// <param name="Key">The key.</param>
/// <param name="Output">Its value as <see cref="KvOutput.Read"/>, or the answer to the operation.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct KvItem(string Key, KvOutput Output)
{
    /// <summary>A key and its value.</summary>
    public static KvItem Of(string key, string value) => new(key, KvOutput.Read(value));
}
