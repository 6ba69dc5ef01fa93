using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>How to answer one read, and which servers may do so.</summary>
public sealed record ReadOptions
{
    /// <summary>Linearizable: the leader answers after a round of heartbeats has confirmed it.</summary>
    /// <remarks>Each call returns a new object, because a configuration binder writes into init properties.</remarks>
    public static ReadOptions Default => new();

    /// <summary>The consistency of the response.</summary>
    public ReadConsistency Consistency { get; init; } = ReadConsistency.ReadIndex;

    /// <summary>
    /// Addresses of the servers that may answer, in turn; <see langword="null"/>: the leader only. Followers can answer
    /// all reads except those through the log.
    /// </summary>
    public IReadOnlyList<string>? Servers { get; init; }

    /// <summary>Replaces <see cref="ClerkOptions.OperationTimeout"/> for this read.</summary>
    internal TimeSpan? Timeout { get; init; }

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">The options contradict each other; the message says how.</exception>
    public void Validate()
    {
        if (Servers is { Count: 0 })
            throw new ArgumentException("ReadOptions.Servers is empty. Name a server or use null.", nameof(Servers));
        if (Servers is not null && Consistency == ReadConsistency.Log)
            throw new ArgumentException("ReadOptions.Servers: only the leader reads through the log.", nameof(Servers));
    }
}
