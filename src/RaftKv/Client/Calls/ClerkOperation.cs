using System.ComponentModel;
using System.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>One call of a Clerk's method, with all its attempts.</summary>
/// <param name="Number">The number of the call: 1, 2, 3 … for each Clerk.</param>
/// <param name="Request">The request.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClerkOperation(long Number, KvRequest Request)
{
    /// <summary>The consistency of a read.</summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>The servers that may answer a read; <see langword="null"/>: the leader only.</summary>
    internal IReadOnlyList<string>? Servers { get; init; }

    /// <summary>See <see cref="ReadOptions.Timeout"/>.</summary>
    internal TimeSpan? Timeout { get; init; }

    /// <summary>The time stamp from which its timeout counts; <see langword="null"/>: its first attempt.</summary>
    internal long? BeganAt { get; init; }

    /// <summary>The span of the operation; <see langword="null"/> if it is not traced.</summary>
    internal Activity? Trace { get; init; }

    /// <summary>The kind of operation.</summary>
    public KvOperation Kind => Request.Operation;

    /// <summary>The key; empty for operations without a single key.</summary>
    public KvKey Key => Request.Key;

    /// <summary>The value that is written; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Value => Request.Value;
}
