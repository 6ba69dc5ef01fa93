using Medallion.Threading;
using RaftKv.Client;

namespace RaftKv.DistributedLock;

/// <summary>The handle of a lock that this process has.</summary>
internal sealed class LockHandle(Clerk clerk, ClerkLock held) : IDistributedSynchronizationHandle
{
    private bool _isReleased;

    /// <summary>
    /// Gives up a lock whose owner has forgotten the handle. The owner may still work, and have only its token.
    /// </summary>
    ~LockHandle() => held.Abandon();

    public long Token => held.Token;

    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isReleased, this);
            return held.Lost;
        }
    }

    public ValueTask DisposeAsync()
    {
        _isReleased = true;
        GC.SuppressFinalize(this);
        return held.DisposeAsync();
    }

    public void Dispose()
    {
        _isReleased = true;
        GC.SuppressFinalize(this);
        try
        {
            clerk.Block(() => held.DisposeAsync().AsTask());
        }
        catch (ObjectDisposedException)
        {
            // The Clerk no longer renews the lease, so the lock ends by itself.
        }
    }
}
