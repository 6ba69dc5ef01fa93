using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace RaftKv.KeyValue;

/// <summary>A value or a block of history that is in memory or in a scratch file. Its bytes never change.</summary>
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
            if (evictsOthers || space.Memory.HasSpaceFor(bytes.Length) || !TryWriteFile(bytes))
                Enter(bytes);
        }
        catch (IOException)
        {
            // Nobody gets this object.
            Drop();
            throw;
        }
    }

    public int Length => _length;

    public ScratchSpace Space => _space;

    /// <summary>Whether a reader must wait for the disk.</summary>
    public bool IsCold => _bytes is null;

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

    /// <summary>Returns the bytes, and keeps them in memory from now on.</summary>
    public ArraySegment<byte> Read()
    {
        _wasRead = true;
        if (!IsCold)
            return Peek();
        var bytes = ReadFile();
        Enter(bytes);
        return bytes;
    }

    /// <summary>Returns the bytes, but leaves them where they are, for a reader that reads everything once.</summary>
    public ArraySegment<byte> Peek() => new(_bytes ?? ReadFile(), _start, _length);

    /// <summary>Copies a part of bytes that are on the disk, and leaves them there.</summary>
    public byte[] PeekCold(Range part)
    {
        // The checksum covers all bytes.
        var buffer = ArrayPool<byte>.Shared.Rent(_length);
        ReadFile(buffer.AsSpan(0, _length));
        var copy = buffer[part];
        ArrayPool<byte>.Shared.Return(buffer);
        return copy;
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
    /// <returns>False if the disk is full, so the bytes stay.</returns>
    public bool TryMoveToDisk()
    {
        if (_extent is null && !TryWriteFile(_bytes!))
            return false;
        Leave();
        return true;
    }

    /// <summary>Stops counting the bytes if their store is closed. The collector frees them with the store.</summary>
    public void ReleaseIfClosed()
    {
        if (_space.IsClosed)
            Uncount();
    }

    private void Enter(byte[] bytes)
    {
        _bytes = bytes;
        _node = new LinkedListNode<MovableBytes>(this);
        _space.Memory.Add(_node, bytes.Length);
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
            _space.Memory.Remove(_node, _bytes!.Length);
        _node = null;
    }

    private bool TryWriteFile(byte[] buffer)
    {
        var memory = _space.Memory;
        if (_space.IsClosed || memory.Discards)
            return true;
        if (memory.IsDiskFull)
            return false;
        var bytes = buffer.AsSpan(_start, _length);
        _checksum = XxHash3.HashToUInt64(bytes);
        try
        {
            _extent = _space.Write(bytes);
        }
        catch (IOException failure) when (memory.Evictors.Count > 0 && memory.IsLackOfRoom(failure))
        {
            memory.IsDiskFull = true;
        }

        return !memory.IsDiskFull;
    }

    private byte[] ReadFile()
    {
        var bytes = new byte[_length];
        ReadFile(bytes);
        return bytes;
    }

    private void ReadFile(Span<byte> bytes)
    {
        if (_space.Memory.Discards)
        {
            bytes.Clear();
            return;
        }

        _space.Read(_extent!.Value, bytes);
        if (XxHash3.HashToUInt64(bytes) != _checksum)
            throw new IOException($"{_space}: the disk returned other bytes than were written.");
    }
}
