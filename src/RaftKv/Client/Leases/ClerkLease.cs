namespace RaftKv.Client;

/// <summary>A lease that its Clerk renews. Dispose it to revoke the lease, which deletes its keys.</summary>
public sealed class ClerkLease : IAsyncDisposable
{
    private readonly KeptLease _lease;

    internal ClerkLease(KeptLease lease) => _lease = lease;

    /// <summary>The id, for <see cref="KeyValue.KvRequest.Lease"/>.</summary>
    public long Id => _lease.Id;

    /// <summary>Whether the lease still lives, as far as this process knows. This asks no server.</summary>
    public bool IsAlive => _lease.IsAlive;

    /// <summary>
    /// Canceled when the lease is lost: no server has answered for four fifths of its time to live, or a renewal has
    /// found it revoked. Disposing the lease does not cancel the token. Callbacks run on a thread of their own.
    /// </summary>
    public CancellationToken Lost => _lease.Lost;

    /// <summary>Revokes the lease. If no server answers soon, it expires by itself.</summary>
    public ValueTask DisposeAsync() => new(_lease.RevokeAsync());
}
