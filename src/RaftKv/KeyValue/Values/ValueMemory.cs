using System.ComponentModel;
using RaftKv.Consensus;
using RaftKv.Scheduling;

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
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ValueMemory(
    long maxBytes, Func<IScratchFile> createFile, int smallestBytes = ValueMemory.DefaultSmallestBytes)
{
    /// <summary>The length from which on values may move to the disk, if nothing else is given.</summary>
    public const int DefaultSmallestBytes = 1024;

    /// <summary>The most recently read values that one eviction skips, so that no turn is long.</summary>
    private const int MostSpared = 16;

    /// <summary>A new value also evicts for its key and its entry in the log, which saves most puts a turn.</summary>
    private const int ExtraEvictedBytes = 4 * 1024;

    // In the order in which they move, except that a value that was read since gets a second chance.
    private readonly LinkedList<MovableBytes> _inMemory = [];

    // Values from here on may belong to a closed store.
    private LinkedListNode<MovableBytes>? _unchecked;

    /// <summary>The present bytes of values and history in memory, without short ones.</summary>
    public long Bytes { get; private set; }

    internal long MaxBytes => maxBytes;

    internal int SmallestBytes => smallestBytes;

    /// <summary>Whether this is <see cref="Discarding"/>.</summary>
    internal bool Discards { get; private init; }

    internal Sizes Sizes { get; init; } = Sizes.Default;

    /// <summary>The bytes after which a batch of reads or writes ends.</summary>
    internal long BatchBytes => 8L * Sizes.EvictedBytes;

    /// <summary>The length of the files from which <see cref="SavedValues"/> are still coming.</summary>
    internal long PromisedBytes { get; set; }

    /// <summary>The account of the node. Values move to the disk earlier if other uses need the memory.</summary>
    internal MemoryAccount Account { get; init; } = new();

    /// <summary>
    /// The callbacks by which running stores evict in later turns. Without one, evictions happen at once.
    /// </summary>
    internal List<Action> Evictors { get; } = [];

    /// <summary>Whether a store runs, so that the loop must not wait for the disk.</summary>
    internal bool IsOffLoop => Evictors.Count > 0;

    internal UnwrittenValues Unwritten => field ??= new(this);

    /// <inheritdoc cref="UnwrittenValues.IsCongested"/>
    internal bool IsCongested => Unwritten.IsCongested;

    /// <summary>Whether the values take memory that other uses need, or may belong to a closed store.</summary>
    internal bool NeedsEvictor =>
        (StayingBytes > CapacityBytes && _inMemory.Count > 0) || _unchecked is not null || Unwritten.AreDue;

    /// <summary>Says whether a failure is only a full disk. A running store then keeps the value in memory.</summary>
    internal Func<IOException, bool> IsLackOfRoom { get; set; } = static _ => false;

    /// <summary>Whether the values without room on the disk take so much memory that no store may grow.</summary>
    internal bool IsOverflowing =>
        Unwritten.HasLackedRoom && Bytes - CapacityBytes > Account.Policy.UnwrittenValueBytes;

    private long StayingBytes => Bytes - Unwritten.LeavingBytes;

    private long CapacityBytes => Math.Min(maxBytes, Account.ValueCapacityBytes);

    /// <summary>
    /// Creates the memory for a store that is only checked and measured. Long values and old history need neither
    /// memory nor a file, and read as zeros. Sizes, hashes and the cluster's own keys stay right.
    /// </summary>
    internal static ValueMemory Discarding() =>
        new(maxBytes: 0, static () => throw new NotSupportedException()) { Discards = true };

    internal IScratchFile CreateFile() => createFile();

    /// <summary>Whether further bytes fit without an eviction.</summary>
    internal bool HasSpaceFor(long bytes) => StayingBytes + bytes <= CapacityBytes;

    /// <summary>Counts bytes that are in memory now. Others may have to move, or even these.</summary>
    internal void Add(LinkedListNode<MovableBytes> added, int bytes, bool leavesFirst)
    {
        Bytes += bytes;
        Account.Add(MemoryUse.Values, bytes);
        Unwritten.NoteGrowth(bytes);
        if (leavesFirst)
            _inMemory.AddFirst(added);
        else
            _inMemory.AddLast(added);
        EvictFor(bytes);
    }

    /// <summary>Evicts for added values at once, and for the growth of other uses in later turns.</summary>
    internal void EvictFor(long addedBytes = 0)
    {
        if (!IsOffLoop)
            Evict(Bytes);
        else if (!Evict(addedBytes + Math.Min(ExtraEvictedBytes, Sizes.EvictedBytes)) || Unwritten.AreDue)
            Evictors[^1]();
    }

    /// <summary>Lets values leave until the rest fits, or until so many bytes have left.</summary>
    /// <returns>Whether the rest fits.</returns>
    internal bool Evict(long mostBytes)
    {
        var spared = 0;
        var capacity = CapacityBytes;
        var most = Math.Max(capacity, StayingBytes - mostBytes);
        while (StayingBytes > most && _inMemory.First is { } next)
        {
            if (next.Value.TakeChance() && spared++ < MostSpared)
            {
                Unlink(next);
                _inMemory.AddLast(next);
            }
            else if (!next.Value.TryMoveToDisk())
            {
                Unlink(next);
                Unwritten.Add(next);
            }
        }

        return StayingBytes <= capacity || _inMemory.Count == 0;
    }

    /// <summary>Tries again to move the values that have found the disk full.</summary>
    internal void Retry()
    {
        if (!Unwritten.IsDiskFull)
            return;
        Unwritten.ReturnTo(_inMemory);
        EvictFor();
    }

    /// <summary>Leaves the work of a store that stops to another one.</summary>
    internal void RemoveEvictor(Action evictor)
    {
        Evictors.Remove(evictor);
        if (IsOffLoop)
            Evictors[^1]();
        else
            Unwritten.ReturnTo(_inMemory);
    }

    /// <summary>Lets go of the values of closed stores, which would otherwise stay until the memory is full.</summary>
    internal void ReleaseClosed()
    {
        var wereLeaving = Unwritten.LeavingBytes > 0;
        Unwritten.ReturnTo(_inMemory);
        _unchecked = _inMemory.First;
        ContinueReleasing(IsOffLoop ? Sizes.SliceWork : int.MaxValue);
        if (_unchecked is not null || wereLeaving)
            Evictors[^1]();
    }

    /// <summary>Goes on with <see cref="ReleaseClosed"/>.</summary>
    internal void ContinueReleasing(int mostValues)
    {
        for (; mostValues > 0 && _unchecked is not null; mostValues--)
        {
            var value = _unchecked.Value;
            _unchecked = _unchecked.Next;
            value.ReleaseIfClosed();
        }
    }

    internal void Remove(LinkedListNode<MovableBytes> removed)
    {
        Bytes -= removed.Value.MemoryBytes;
        Account.Add(MemoryUse.Values, -removed.Value.MemoryBytes);
        if (!Unwritten.TryRemove(removed))
            Unlink(removed);
    }

    private void Unlink(LinkedListNode<MovableBytes> node)
    {
        if (node == _unchecked)
            _unchecked = node.Next;
        _inMemory.Remove(node);
    }
}
