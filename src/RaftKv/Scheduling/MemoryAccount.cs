using RaftKv.Diagnostics;

namespace RaftKv.Scheduling;

/// <summary>
/// Counts a node's memory, and holds each use to the <see cref="MemoryPolicy"/>. All figures are estimates. They decide
/// which work the node accepts and where values are, but never a result. Any thread may use the account.
/// </summary>
/// <param name="limitBytes">The memory for the process's heap; 0: no limit.</param>
internal sealed class MemoryAccount(long limitBytes = 0)
{
    /// <summary>The most bytes of small work. It is refused last, so a full node still reads and deletes.</summary>
    public const int SmallBytes = 64 * 1024;

    private readonly long[] _bytes = new long[Enum.GetValues<MemoryUse>().Length];

    /// <summary>The memory for the process's heap; 0: no limit.</summary>
    public long LimitBytes => limitBytes;

    /// <summary>
    /// The budget that the node shares with the others in a user's process. Their memory counts towards its limits.
    /// <see langword="null"/>: the node has the heap for itself.
    /// </summary>
    public MemoryBudget? Budget { get; init; }

    /// <summary>The shares of that memory.</summary>
    public MemoryPolicy Policy => new(limitBytes);

    /// <summary>The memory that <see cref="MemoryUse.Values"/> may take now.</summary>
    public long ValueCapacityBytes => Policy.ValueBytes(UnmovableBytes);

    /// <summary>Whether the real heap is nearly full, whatever the account says. It refuses large work.</summary>
    public bool IsHeapFull { get; set; }

    /// <summary>The values that a slow disk keeps in memory beyond their allowance. Clients' work lacks it.</summary>
    public long OverdueValueBytes { get; set; }

    /// <summary>Whether the memory of <see cref="MemoryUse.Keys"/> is that of a class.</summary>
    public bool HostsClass { get; set; }

    /// <summary>Whether the other uses leave the values no room.</summary>
    public bool IsShort => UnmovableBytes > Policy.AmpleBytes;

    /// <summary>The memory of all uses.</summary>
    public long TotalBytes => UnmovableBytes + BytesOf(MemoryUse.Values);

    /// <summary>The memory that is left for clients' work, without the part that is kept for small work.</summary>
    public long UnreservedBytes => Policy.LargeWorkLimit(StoreBytes) - UnmovableBytes - OverdueValueBytes;

    /// <summary>The memory of this node that cannot move to the disk.</summary>
    public long OwnUnmovableBytes
    {
        get
        {
            long sum = 0;
            foreach (var bytes in _bytes)
                sum += bytes;
            return sum - BytesOf(MemoryUse.Values);
        }
    }

    private long UnmovableBytes => Budget?.UnmovableBytes ?? OwnUnmovableBytes;

    private long StoreBytes => SharedBytesOf(MemoryUse.Keys) + SharedBytesOf(MemoryUse.History);

    /// <summary>The present memory of a use.</summary>
    public long BytesOf(MemoryUse use) => _bytes[(int)use];

    /// <summary>The present memory of a use on all nodes of the <see cref="Budget"/>.</summary>
    public long SharedBytesOf(MemoryUse use) => Budget?.BytesOf(use) ?? BytesOf(use);

    /// <inheritdoc cref="MemoryPolicy.ShareOf"/>
    public long ShareOf(MemoryUse use) => Policy.ShareOf(use);

    /// <summary>Adds to a use, or subtracts from it. It never fails: the memory is in use already.</summary>
    public void Add(MemoryUse use, long bytes)
    {
        var total = Interlocked.Add(ref _bytes[(int)use], bytes);
        if (Assertions.AreOn && total < 0)
            throw Assertions.Failed($"the account has {total} bytes for {use}, so some were freed twice");
    }

    /// <summary>Adds to a use if the policy allows it.</summary>
    /// <param name="use">The use.</param>
    /// <param name="bytes">The additional memory.</param>
    /// <param name="isSmall">Whether the whole work has at most <see cref="SmallBytes"/>.</param>
    public bool TryAdd(MemoryUse use, long bytes, bool isSmall)
    {
        if (bytes > FreeBytesFor(use, isSmall))
            return false;
        Add(use, bytes);
        return true;
    }

    /// <summary>The most bytes that <see cref="TryAdd"/> would grant now. It may be negative.</summary>
    public long FreeBytesFor(MemoryUse use, bool isSmall)
    {
        var share = isSmall ? ShareOf(use) : Policy.LargeShareOf(use);
        return Math.Min(share - SharedBytesOf(use), FreeBytesForWork(isSmall));
    }

    /// <summary>The memory that is left for clients' work of any use. It may be negative.</summary>
    public long FreeBytesForWork(bool isSmall)
    {
        if (!isSmall)
            return IsHeapFull ? -1 : UnreservedBytes;
        return Policy.SmallWorkLimit(StoreBytes) - UnmovableBytes - OverdueValueBytes;
    }
}
