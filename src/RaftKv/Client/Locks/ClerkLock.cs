namespace RaftKv.Client;

/// <summary>A lock that this process has. Dispose it to release the lock.</summary>
public sealed class ClerkLock : IAsyncDisposable
{
    private readonly KeptLease _lease;

    internal ClerkLock(KeptLease lease, long token)
    {
        _lease = lease;
        Token = token;
    }

    /// <summary>
    /// The fencing token: a number that is greater for each later owner. Send it with your writes to another system,
    /// and let that system refuse a token that is smaller than one it has seen. Then an owner cannot do harm if it was
    /// paused and has not noticed yet that it lost the lock.
    /// </summary>
    public long Token { get; }

    /// <summary>Whether this process still has the lock. This asks no server.</summary>
    public bool IsHeld => _lease.IsAlive;

    /// <summary>
    /// Canceled when the lock is lost, because no server has answered for four fifths of its time. Stop the work then:
    /// others get the lock when the last fifth is over. A release does not cancel the token.
    /// </summary>
    public CancellationToken Lost => _lease.Lost;

    /// <inheritdoc cref="KeptLease.TimeToStop"/>
    internal TimeSpan TimeToStop => _lease.TimeToStop;

    /// <summary>Releases the lock. If no server answers soon, others get it when its time is over.</summary>
    public ValueTask DisposeAsync() => new(_lease.RevokeAsync());

    /// <inheritdoc cref="KeptLease.Abandon"/>
    internal void Abandon() => _lease.Abandon();
}
