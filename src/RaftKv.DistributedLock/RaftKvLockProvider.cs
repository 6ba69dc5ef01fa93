using Medallion.Threading;
using RaftKv.Client;

namespace RaftKv.DistributedLock;

/// <summary>Creates distributed locks in a RaftKv store.</summary>
/// <param name="clerk">The client of the store.</param>
/// <param name="prefix">The beginning of the locks' keys.</param>
/// <param name="time">
/// After this time without an answer from a server, others get the lock. Default 10 s, see
/// <see cref="Clerk.LockAsync"/>.
/// </param>
public sealed class RaftKvLockProvider(Clerk clerk, string prefix = "locks/", TimeSpan? time = null)
    : IDistributedLockProvider
{
    /// <summary>Creates a lock. This asks no server.</summary>
    /// <param name="name">
    /// The name. With the prefix and up to 17 more bytes, it must fit into a key (1 KiB unless the servers say
    /// otherwise).
    /// </param>
    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new RaftKvLock(clerk, name, prefix + name, time);
    }
}
