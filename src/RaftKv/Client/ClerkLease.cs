using System.Diagnostics.CodeAnalysis;

namespace RaftKv.Client;

/// <summary>A lease that its Clerk renews. Dispose it to revoke the lease, which deletes its keys.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
public sealed class ClerkLease : IAsyncDisposable
{
    private readonly KeptLease _lease;
    private readonly CancellationTokenSource _lost = new();

    internal ClerkLease(KeptLease lease)
    {
        _lease = lease;
        _ = SignalAsync();
    }

    /// <summary>The id, for <see cref="KeyValue.KvRequest.Lease"/>.</summary>
    public long Id => _lease.Id;

    /// <summary>Whether the lease still lives, as far as this process knows. This asks no server.</summary>
    public bool IsAlive => _lease.IsAlive;

    /// <summary>
    /// Canceled when the lease is lost: no server has answered for four fifths of its time to live, or a renewal has
    /// found it revoked. Disposing the lease does not cancel the token.
    /// </summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Revokes the lease. If no server answers soon, it expires by itself.</summary>
    public ValueTask DisposeAsync() => new(_lease.RevokeAsync());

    /// <summary>Runs where the lease was taken, because callbacks of the token could block the Clerk's loop.</summary>
    private async Task SignalAsync()
    {
        if (await _lease.End)
            _lost.Cancel();
    }
}
