using Medallion.Threading;
using RaftKv.Client;
using RaftKv.KeyValue;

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
    /// <summary>A lease adds 17 bytes. Never change this: two releases would each give the lock.</summary>
    private const int LongestKey = 1024 - 17;

    /// <summary>Creates a lock. This asks no server.</summary>
    /// <param name="name">Any name. If it does not fit into a key of 1 KiB, the key has its hash.</param>
    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new RaftKvLock(clerk, name, KvKey.OfName(prefix, name, LongestKey), time);
    }
}
