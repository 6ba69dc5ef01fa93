using System.Runtime.ExceptionServices;

namespace RaftKv.KeyValue;

/// <summary>
/// The values that must leave the memory of a running node, until they are written. One batch at a time goes to the
/// disk, off the loop. A full disk leaves them here.
/// </summary>
internal sealed class UnwrittenValues(ValueMemory memory)
{
    /// <summary>A queue of more batches is congested.</summary>
    private const int MostBatches = 16;

    private readonly LinkedList<MovableBytes> _queue = [];
    private long _bytes;
    private bool _isWriting;

    // The bytes that commands may still add to a congested queue.
    private long _credit;
    private TaskCompletionSource? _relief;
    private ExceptionDispatchInfo? _failure;

    /// <summary>Whether a write has found the disk full, so that none is tried before <see cref="ReturnTo"/>.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>Whether the last write has found the disk full, although the next one may be under way.</summary>
    public bool HasLackedRoom { get; private set; }

    /// <summary>The memory that will be free soon, unless the disk hangs.</summary>
    public long LeavingBytes => IsDiskFull ? 0 : _bytes;

    /// <summary>Whether so much waits for the disk that reads and restores must add nothing.</summary>
    public bool IsCongested => LeavingBytes > MostBytes;

    /// <summary>Whether <see cref="WriteNextAsync"/> has something to do.</summary>
    public bool AreDue => _failure is not null || (_queue.Count > 0 && !IsDiskFull && !_isWriting);

    private long MostBytes => Math.Min(memory.Account.Policy.UnwrittenValueBytes, MostBatches * memory.BatchBytes);

    /// <summary>
    /// Whether a command must wait. A congestion that another use of the memory has caused does not stop commands: they
    /// may add half as much as the disk takes.
    /// </summary>
    /// <param name="hasBegun">All reads wait for such a command, so it may add more.</param>
    public bool HoldsCommand(bool hasBegun) => IsCongested && _credit < (hasBegun ? -MostBytes / 2 : 0);

    /// <summary>Waits until a batch is written, or <see cref="IsCongested"/> has ended.</summary>
    public Task WaitAsync() => IsCongested
        ? (_relief ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task
        : Task.CompletedTask;

    /// <summary>Notes that bytes have entered the memory.</summary>
    public void NoteGrowth(int bytes) => _credit = IsCongested ? _credit - bytes : 0;

    public void Add(LinkedListNode<MovableBytes> value)
    {
        _queue.AddLast(value);
        Count(value.Value.MemoryBytes);
    }

    /// <returns>False if the value is not in the queue.</returns>
    public bool TryRemove(LinkedListNode<MovableBytes> value)
    {
        if (value.List != _queue)
            return false;
        _queue.Remove(value);
        Count(-value.Value.MemoryBytes);
        return true;
    }

    /// <summary>Puts all values in front of those that stay in memory, and forgets that the disk was full.</summary>
    public void ReturnTo(LinkedList<MovableBytes> staying)
    {
        while (_queue.Last is { } last)
        {
            _queue.RemoveLast();
            staying.AddFirst(last);
        }

        IsDiskFull = false;
        Count(-_bytes);
    }

    /// <summary>Writes the next batch.</summary>
    /// <exception cref="IOException">An earlier batch has failed. Its caller may have stopped meanwhile.</exception>
    public async Task WriteNextAsync()
    {
        _failure?.Throw();
        _isWriting = true;
        try
        {
            var batch = NextBatch();
            foreach (var ofStore in batch.GroupBy(value => value.Space))
                await MovableBytes.MoveToDiskAsync(ofStore.Key, ofStore);
            HasLackedRoom = false;
            _credit = Math.Min(_credit, 0) + (batch.Sum(value => (long)value.Length) / 2);
            Relieve();
        }
        catch (IOException failure) when (memory.IsLackOfRoom(failure))
        {
            IsDiskFull = HasLackedRoom = true;
            Count(0);
        }
        catch (IOException failure)
        {
            _failure = ExceptionDispatchInfo.Capture(failure);
        }
        finally
        {
            _isWriting = false;
        }
    }

    private List<MovableBytes> NextBatch()
    {
        var batch = new List<MovableBytes>();
        var room = memory.BatchBytes;
        for (var next = _queue.First; next is not null && room > 0; next = next.Next)
        {
            batch.Add(next.Value);
            room -= next.Value.Length;
        }

        return batch;
    }

    private void Count(long addedBytes)
    {
        _bytes += addedBytes;
        memory.Account.OverdueValueBytes = Math.Max(0, LeavingBytes - memory.Account.Policy.UnwrittenValueBytes);
        if (!IsCongested)
            Relieve();
    }

    private void Relieve()
    {
        _relief?.SetResult();
        _relief = null;
    }
}
