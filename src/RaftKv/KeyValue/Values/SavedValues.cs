using RaftKv.Platform;

namespace RaftKv.KeyValue;

/// <summary>
/// The long values that a start has verified, but left in its snapshot. So the store serves before they are copied.
/// Until then they count as cold, and their files stay.
/// </summary>
/// <remarks>Only a snapshot that fits the memory is left so. Its values never need room in a scratch file.</remarks>
internal sealed class SavedValues : IDisposable
{
    private const int ValuesInBatch = 256;

    private readonly ScratchSpace _space;
    private readonly long _promisedBytes;
    private readonly List<IDisposable> _loans = [];
    private readonly List<Place> _places = [];
    private IDirectReader? _file;

    private SavedValues(ScratchSpace space, long bytes)
    {
        (_space, _promisedBytes) = (space, bytes);
        space.Memory.PromisedBytes += bytes;
    }

    /// <summary>The block that a restore is reading, and its offset in the file.</summary>
    public (ReadOnlyMemory<byte> Bytes, long Offset) Block { get; set; }

    /// <summary>Begins to leave the values of files with so many bytes, if they fit the memory twice.</summary>
    public static bool TryBegin(ScratchSpace space, long bytes)
    {
        if (!space.Memory.HasSpaceFor(2 * (space.Memory.PromisedBytes + bytes)))
            return false;
        space.Saved = new SavedValues(space, bytes);
        return true;
    }

    /// <summary>Takes the file of the next blocks.</summary>
    public void BeginFile(IDirectReader file, IDisposable loan)
    {
        _file = file;
        _loans.Add(loan);
    }

    /// <returns><see langword="null"/> if the value must be copied: it is short, or no part of the block.</returns>
    public MovableBytes? TryLeave(ReadOnlySpan<byte> value)
    {
        if (_file is null || value.Length < _space.Memory.SmallestBytes
            || !Block.Bytes.Span.Overlaps(value, out var start))
            return null;
        _places.Add(new Place(MovableBytes.Saved(_space, _places.Count, value), _file, Block.Offset + start));
        return _places[^1].Value;
    }

    /// <summary>Says where the value with a number is.</summary>
    public (IDirectReader File, long Offset) Find(int number) => (_places[number].File, _places[number].Offset);

    /// <summary>Copies all values into the memory, a batch at a time, and then lets go of the files.</summary>
    /// <exception cref="IOException">The disk has failed.</exception>
    public async Task LoadAllAsync()
    {
        for (var next = 0; !_space.IsClosed && next < _places.Count;)
        {
            var batch = TakeBatch(ref next);
            var values = new byte[batch.Count][];
            await _places[next - 1].File.RunAsync(() =>
            {
                foreach (var (position, (value, file, offset)) in batch.Index())
                    file.Read(offset, values[position] = new byte[value.Length]);
            });
            foreach (var (position, place) in batch.Index())
                place.Value.LeaveSnapshot(values[position]);
            while (_space.Memory.IsCongested)
                await _space.Memory.Unwritten.WaitAsync();
        }

        Dispose();
    }

    public void Dispose()
    {
        if (_space.Saved != this)
            return;
        _space.Saved = null;
        _space.Memory.PromisedBytes -= _promisedBytes;
        _loans.ForEach(loan => loan.Dispose());
    }

    /// <summary>The next values of one file. It passes over those that were read or dropped meanwhile.</summary>
    private List<Place> TakeBatch(ref int next)
    {
        var batch = new List<Place>();
        var room = _space.Memory.BatchBytes;
        var file = _places[next].File;
        var end = Math.Min(next + ValuesInBatch, _places.Count);
        for (; next < end && room > 0 && _places[next].File == file; next++)
        {
            var place = _places[next];
            if (!place.Value.IsSaved)
                continue;
            batch.Add(place);
            room -= place.Value.Length;
        }

        return batch;
    }

    private readonly record struct Place(MovableBytes Value, IDirectReader File, long Offset);
}
