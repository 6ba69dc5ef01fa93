namespace RaftKv.KeyValue;

/// <summary>
/// A lease. When it ends, the store deletes its keys. It ends <paramref name="Ttl"/> after it was granted or renewed,
/// in the time of the log (see <see cref="KvCommand.TimeMs"/>), which stands still while there is no leader.
/// </summary>
/// <param name="Id">The lease's number, greater than 0.</param>
/// <param name="Ttl">How long the lease lives without renewal.</param>
public sealed record KvLease(long Id, TimeSpan Ttl)
{
    /// <summary>The time that remains.</summary>
    public TimeSpan Remaining { get; init; }

    /// <summary>The keys that end with the lease, in order. Empty in a list of all leases.</summary>
    public IReadOnlyList<KvKey> Keys { get; init; } = [];
}
