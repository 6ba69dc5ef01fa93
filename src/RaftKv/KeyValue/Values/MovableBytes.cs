using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace RaftKv.KeyValue;

/// <summary>A value or a block of history that is in memory or in a file. Its bytes never change.</summary>
internal sealed class MovableBytes
{
    /// <summary>The memory of this object while its bytes are on the disk, less that of an entry's buffer.</summary>
    public const int ObjectBytes = 40;

    /// <summary>A value stays in its command if the command's other bytes are at most this part of it.</summary>
    private const int OtherPart = 8;

    private readonly ScratchSpace _space;
    private readonly int _length;

    // Both are null while the bytes are on the disk only.
    private LinkedListNode<MovableBytes>? _node;
    private byte[]? _bytes;

    // Above 0 if the array is a command of the log. Then nobody may write to any part of it.
    private ushort _start;
    private int? _extent;
    private ulong _checksum;
    private bool _wasRead;

    /// <param name="space">The space in the scratch file.</param>
    /// <param name="bytes">The bytes, and perhaps spare capacity.</param>
    /// <param name="length">The number of bytes.</param>
    /// <param name="evictsOthers">Whether other bytes give way if the memory is full. If not, these do.</param>
    public MovableBytes(ScratchSpace space, byte[] bytes, int length, bool evictsOthers = true)
        : this(space, bytes, start: 0, length, evictsOthers)
    {
    }

    private MovableBytes(ScratchSpace space, byte[] bytes, ushort start, int length, bool evictsOthers)
    {
        _space = space;
        _length = length;
        _start = start;
        try
        {
            Enter(bytes, leavesFirst: !evictsOthers && !space.Memory.HasSpaceFor(bytes.Length));
        }
        catch (IOException)
        {
            // Nobody gets this object.
            Drop();
            throw;
        }
    }

    private MovableBytes(ScratchSpace space, int extent, ReadOnlySpan<byte> bytes) =>
        (_space, _extent, _length, _checksum) = (space, extent, bytes.Length, ChecksumOf(bytes, extent));

    public int Length => _length;

    /// <summary>The memory of the bytes, which must not be cold.</summary>
    public int MemoryBytes => _bytes!.Length;

    public ScratchSpace Space => _space;

    /// <summary>Whether a reader must wait for the disk.</summary>
    public bool IsCold => _bytes is null;

    /// <summary>Whether the bytes are among the <see cref="SavedValues"/>.</summary>
    public bool IsSaved => _extent < 0;

    /// <summary>While they are, this is also the hash that their entry needs. So a start hashes them once.</summary>
    public ulong Checksum => _checksum;

    /// <summary>Whether the bytes count as memory, and must be written before they can leave it.</summary>
    private bool IsUnwritten => _node is not null && _extent is null && !_space.IsClosed && !_space.Memory.Discards;

    /// <summary>Keeps a value where it is, in a command of the log. The whole array counts as its memory.</summary>
    /// <returns><see langword="null"/> if the value must be copied: it is short, or only a part of the array.</returns>
    public static MovableBytes? TryShare(ScratchSpace? space, ReadOnlyMemory<byte> command, ReadOnlySpan<byte> value)
    {
        if (space is null || value.Length < space.Memory.SmallestBytes
            || !MemoryMarshal.TryGetArray(command, out var segment) || segment.Array is not { } array)
            return null;
        var otherBytes = array.Length - value.Length;
        if (otherBytes > Math.Min(value.Length / OtherPart, ushort.MaxValue))
            return null;
        return array.AsSpan().Overlaps(value, out var start) && start > 0
            ? new MovableBytes(space, array, (ushort)start, value.Length, evictsOthers: true)
            : null;
    }

    /// <summary>Creates the bytes with a number among the <see cref="SavedValues"/>.</summary>
    public static MovableBytes Saved(ScratchSpace space, int number, ReadOnlySpan<byte> bytes) =>
        new(space, ~number, bytes);

    /// <summary>Writes values of one store off the loop, and then frees their memory.</summary>
    /// <exception cref="IOException">The disk has failed or is full. The remaining values stay.</exception>
    public static async Task MoveToDiskAsync(ScratchSpace space, IEnumerable<MovableBytes> leaving)
    {
        var writes = leaving.Where(value => value.IsUnwritten)
            .Select(value => (Value: value, Bytes: value.Seal(), Extent: space.Reserve(value._length))).ToArray();
        if (writes.Length == 0)
            return;
        var written = 0;
        try
        {
            await space.RunAsync(() =>
            {
                for (; written < writes.Length; written++)
                    space.WriteTo(writes[written].Extent, writes[written].Bytes);
            });
        }
        finally
        {
            foreach (var (position, (value, _, extent)) in writes.Index())
                value.EndWrite(extent, isWritten: position < written);
        }
    }

    /// <summary>Returns the bytes, and keeps them in memory from now on.</summary>
    public ArraySegment<byte> Read()
    {
        _wasRead = true;
        var bytes = Get(isKept: true);
        Keep(bytes);
        return bytes;
    }

    /// <summary>Returns the bytes, but leaves them where they are, for a reader that reads everything once.</summary>
    public ArraySegment<byte> Peek() => Get(isKept: false);

    /// <summary>Copies a part of bytes that are on the disk, and leaves them there.</summary>
    public byte[] PeekCold(Range part)
    {
        if (_space.Reader?.Find(this) is { } held)
            return [.. held.AsSpan()[part]];
        // The checksum covers all bytes.
        var buffer = ArrayPool<byte>.Shared.Rent(_length);
        try
        {
            ReadFile(buffer.AsSpan(0, _length), isKept: false);
            return buffer[part];
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Reads the bytes off the loop.</summary>
    /// <param name="isKept">Whether they stay in memory from now on.</param>
    /// <returns><see langword="null"/> if they are dropped.</returns>
    public async Task<ArraySegment<byte>?> LoadAsync(bool isKept)
    {
        if (_bytes is not null)
            return new(_bytes, _start, _length);
        if (_space.IsClosed || _extent is not { } extent)
            return null;
        // Bytes of a snapshot may meanwhile move to the scratch file, which gives them another checksum.
        var checksum = _checksum;
        var bytes = await _space.ReadAsync(extent, _length);
        Verify(bytes, extent, checksum);
        if (isKept && _extent is not null && !_space.IsClosed)
            Keep(bytes);
        return bytes;
    }

    /// <summary>Takes the bytes that were read from the snapshot, unless they have left it meanwhile.</summary>
    public void LeaveSnapshot(byte[] bytes)
    {
        if (_extent is not { } extent || !IsSaved || _space.IsClosed)
            return;
        Verify(bytes, extent, _checksum);
        Enter(bytes);
    }

    /// <summary>Returns the bytes to somebody who will change them. This object has none any more.</summary>
    public byte[] Take()
    {
        var bytes = Peek();
        Drop();
        return bytes.Offset == 0 ? bytes.Array! : [.. bytes.AsSpan()];
    }

    /// <summary>Frees the memory and the extent in the file.</summary>
    public void Drop()
    {
        Leave();
        if (_extent is { } extent)
            _space.Free(extent, _length);
        _extent = null;
    }

    /// <summary>Whether the bytes were read since the last call.</summary>
    public bool TakeChance()
    {
        var wasRead = _wasRead;
        _wasRead = false;
        return wasRead;
    }

    /// <summary>Frees the memory. Writes the bytes to the file if they are not there yet.</summary>
    /// <returns>False if that is left to <see cref="MoveToDiskAsync"/>.</returns>
    public bool TryMoveToDisk()
    {
        if (IsUnwritten)
        {
            _space.Work?.WriteDisk(_length);
            if (_space.Memory.IsOffLoop)
                return false;
            _extent = _space.Write(Seal());
        }

        Leave();
        return true;
    }

    /// <summary>Stops counting the bytes if their store is closed. The collector frees them with the store.</summary>
    public void ReleaseIfClosed()
    {
        if (_space.IsClosed)
            Uncount();
    }

    private static ulong ChecksumOf(ReadOnlySpan<byte> bytes, int extent) =>
        extent < 0 ? KvEntry.HashOfBlocks(bytes, from: 0) : XxHash3.HashToUInt64(bytes);

    private ArraySegment<byte> Get(bool isKept)
    {
        var bytes = _bytes is not null ? new(_bytes, _start, _length) : _space.Reader?.Find(this) ?? ReadFile(isKept);
        _space.Reader?.Hold(this, bytes);
        return bytes;
    }

    /// <summary>Brings bytes back into the memory, unless those that must give way cannot leave.</summary>
    private void Keep(ArraySegment<byte> bytes)
    {
        if (!IsCold || _space.Memory.IsCongested)
            return;
        _start = (ushort)bytes.Offset;
        Enter(bytes.Array!);
    }

    private void Enter(byte[] bytes, bool leavesFirst = false)
    {
        // The snapshot will not stay.
        if (IsSaved)
            _extent = null;
        _bytes = bytes;
        _node = new LinkedListNode<MovableBytes>(this);
        _space.Memory.Add(_node, bytes.Length, leavesFirst);
    }

    private void Leave()
    {
        Uncount();
        _bytes = null;
        _start = 0;
    }

    private void Uncount()
    {
        if (_node is not null)
            _space.Memory.Remove(_node);
        _node = null;
    }

    /// <summary>Takes the checksum of the bytes that are about to be written.</summary>
    private ArraySegment<byte> Seal()
    {
        var bytes = new ArraySegment<byte>(_bytes!, _start, _length);
        _checksum = XxHash3.HashToUInt64(bytes);
        return bytes;
    }

    private void EndWrite(int extent, bool isWritten)
    {
        if (!isWritten || !IsUnwritten)
        {
            _space.Free(extent, _length);
            return;
        }

        _extent = extent;
        Leave();
    }

    private ArraySegment<byte> ReadFile(bool isKept)
    {
        var bytes = new byte[_length];
        ReadFile(bytes, isKept);
        return bytes;
    }

    private void ReadFile(Span<byte> bytes, bool isKept)
    {
        if (_space.Memory.Discards)
        {
            bytes.Clear();
            return;
        }

        if (_space.Reader is not { IsTrying: true } reader)
            _space.Read(_extent!.Value, bytes);
        else if (!_space.TryRead(_extent!.Value, bytes))
            reader.Miss(this, isKept);
        Verify(bytes, _extent.Value, _checksum);
    }

    private void Verify(ReadOnlySpan<byte> bytes, int extent, ulong checksum)
    {
        if (ChecksumOf(bytes, extent) != checksum)
            throw new IOException($"{_space.NameOf(extent)}: the disk returned other bytes than were written.");
    }
}
