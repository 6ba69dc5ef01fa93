using RaftKv.Consensus;

namespace RaftKv.Rpc;

/// <summary>The facts that a connection keeps about a request.</summary>
internal readonly record struct CallRequest
{
    /// <summary>The length of its frame.</summary>
    public int Bytes { get; init; }

    /// <summary>Whether the response has any bytes, and not a <see cref="KeyValue.KvReply"/>.</summary>
    public bool ExpectsBytes { get; init; }

    /// <summary>The group of a command; <see langword="null"/> for other requests.</summary>
    public GroupId? CommandOf { get; init; }

    /// <summary>Whether it is a command that only a leader takes.</summary>
    public bool IsWrite { get; init; }

    /// <summary>Whether the server can save work if it learns that the caller has gone.</summary>
    public bool IsCancellable { get; init; }
}
