namespace RaftKv.Scheduling;

/// <summary>The memory of one owner in a <see cref="MemoryAccount"/>. Use it on one thread at a time.</summary>
internal sealed class MemoryHold(MemoryAccount account, MemoryUse use) : IDisposable
{
    public MemoryUse Use => use;

    /// <summary>The memory that the owner has.</summary>
    public long Bytes { get; private set; }

    /// <summary>Records memory that the owner has already, or cannot do without.</summary>
    public void Resize(long bytes)
    {
        if (bytes != Bytes)
            account.Add(use, bytes - Bytes);
        Bytes = bytes;
    }

    /// <summary>Asks for memory. A smaller size is always granted.</summary>
    public bool TryResize(long bytes)
    {
        if (bytes <= Bytes)
            Resize(bytes);
        else if (account.TryAdd(use, bytes - Bytes, isSmall: bytes <= MemoryAccount.SmallBytes))
            Bytes = bytes;
        return Bytes == bytes;
    }

    /// <summary>Passes all memory to a new owner.</summary>
    public MemoryHold Move()
    {
        var moved = new MemoryHold(account, use) { Bytes = Bytes };
        Bytes = 0;
        return moved;
    }

    /// <summary>Gives all memory back.</summary>
    public void Dispose() => Resize(0);
}
