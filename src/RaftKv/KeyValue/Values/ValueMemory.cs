namespace RaftKv.KeyValue;

/// <summary>
/// The memory for values and history of all stores on a node. When it is full, those that were not read for the longest
/// time move to a scratch file of their store, and come back when they are read. Results never depend on where a value
/// is.
/// </summary>
/// <param name="maxBytes">The most bytes of values and history in memory.</param>
/// <param name="createFile">Creates an empty scratch file. Each store needs one.</param>
/// <param name="smallestBytes">
/// Shorter values always stay in memory, and do not count, because moving one costs 100 bytes of memory.
/// </param>
public sealed class ValueMemory(
    long maxBytes, Func<IScratchFile> createFile, int smallestBytes = ValueMemory.DefaultSmallestBytes)
{
    /// <summary>The length from which on values may move to the disk, if nothing else is given.</summary>
    public const int DefaultSmallestBytes = 1024;

    /// <summary>After so many values that were read recently, the next one moves, so that no turn is long.</summary>
    private const int MostSpared = 16;

    // In the order in which they move, except that a value that was read since gets a second chance.
    private readonly LinkedList<MovableBytes> _inMemory = [];

    /// <summary>The present bytes of values and history in memory, without short ones.</summary>
    public long Bytes { get; private set; }

    internal long MaxBytes => maxBytes;

    internal int SmallestBytes => smallestBytes;

    /// <summary>The account of the node. Values move to the disk earlier if other uses need the memory.</summary>
    internal MemoryAccount Account { get; init; } = new();

    internal IScratchFile CreateFile() => createFile();

    /// <summary>Counts bytes that are in memory now. Others may have to move, or even these.</summary>
    internal void Add(LinkedListNode<MovableBytes> added, int bytes)
    {
        Bytes += bytes;
        Account.Add(MemoryUse.Values, bytes);
        _inMemory.AddLast(added);
        MakeRoom();
    }

    /// <summary>Moves values to the disk until the rest fits beside the other uses of the memory.</summary>
    internal void MakeRoom()
    {
        var spared = 0;
        var most = Math.Min(maxBytes, Account.RoomForValues);
        while (Bytes > most && _inMemory.First is { } next)
        {
            if (next.Value.TakeChance() && spared++ < MostSpared)
            {
                _inMemory.RemoveFirst();
                _inMemory.AddLast(next);
            }
            else
            {
                next.Value.MoveToDisk();
            }
        }
    }

    /// <summary>Lets go of the values of closed stores, which would otherwise stay until the memory is full.</summary>
    internal void ReleaseClosed()
    {
        var node = _inMemory.First;
        while (node is not null)
        {
            var value = node.Value;
            node = node.Next;
            value.ReleaseIfClosed();
        }
    }

    internal void Remove(LinkedListNode<MovableBytes> removed, int bytes)
    {
        Bytes -= bytes;
        Account.Add(MemoryUse.Values, -bytes);
        _inMemory.Remove(removed);
    }
}
