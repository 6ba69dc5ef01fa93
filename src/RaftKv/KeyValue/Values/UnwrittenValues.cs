using System.Runtime.ExceptionServices;

namespace RaftKv.KeyValue;

/// <summary>
/// The values that must leave the memory of a running node, until they are written. One batch at a time goes to the
/// disk, off the loop. A full disk leaves them here.
/// </summary>
internal sealed class UnwrittenValues(ValueMemory memory)
{
    /// <summary>Commands wait while the queue has more than so many batches.</summary>
    private const int MostBatches = 16;

    private readonly LinkedList<MovableBytes> _queue = [];
    private long _bytes;
    private bool _isWriting;
    private TaskCompletionSource? _relief;
    private ExceptionDispatchInfo? _failure;

    /// <summary>Whether a write has found the disk full, so that none is tried before <see cref="ReturnTo"/>.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>The memory that will be free soon, unless the disk hangs.</summary>
    public long LeavingBytes => IsDiskFull ? 0 : _bytes;

    /// <summary>Whether so much waits for the disk that no store may add to it.</summary>
    public bool IsCongested => LeavingBytes > MostBytes;

    /// <summary>Whether <see cref="WriteNextAsync"/> has something to do.</summary>
    public bool AreDue => _failure is not null || (_queue.Count > 0 && !IsDiskFull && !_isWriting);

    private long MostBytes => Math.Min(memory.Account.Policy.UnwrittenValueBytes, MostBatches * memory.BatchBytes);

    /// <summary>Waits until <see cref="IsCongested"/> has ended. It may begin again at once.</summary>
    public Task WaitAsync() => IsCongested
        ? (_relief ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task
        : Task.CompletedTask;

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
            foreach (var ofStore in NextBatch().GroupBy(value => value.Space))
                await MovableBytes.MoveToDiskAsync(ofStore.Key, ofStore);
        }
        catch (IOException failure) when (memory.IsLackOfRoom(failure))
        {
            IsDiskFull = true;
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
        if (IsCongested || _relief is not { } relief)
            return;
        _relief = null;
        relief.SetResult();
    }
}
