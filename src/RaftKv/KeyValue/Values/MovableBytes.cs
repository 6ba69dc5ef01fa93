using System.Buffers;
using System.IO.Hashing;

namespace RaftKv.KeyValue;

/// <summary>A value or a block of history that is in memory or in a scratch file. Its bytes never change.</summary>
internal sealed class MovableBytes
{
    /// <summary>The memory of this object while its bytes are on the disk, less that of an entry's buffer.</summary>
    public const int ObjectBytes = 40;

    private readonly ScratchSpace _space;
    private readonly int _length;

    // Both are null while the bytes are on the disk only.
    private LinkedListNode<MovableBytes>? _node;
    private byte[]? _bytes;
    private int? _extent;
    private ulong _checksum;
    private bool _wasRead;

    /// <param name="space">The space in the scratch file.</param>
    /// <param name="bytes">The bytes, and perhaps spare capacity.</param>
    /// <param name="length">The number of bytes.</param>
    /// <param name="evictsOthers">Whether other bytes give way if the memory is full. If not, these do.</param>
    public MovableBytes(ScratchSpace space, byte[] bytes, int length, bool evictsOthers = true)
    {
        _space = space;
        _length = length;
        try
        {
            if (evictsOthers || space.Memory.HasSpaceFor(bytes.Length))
                Enter(bytes);
            else
                WriteFile(bytes);
        }
        catch (IOException)
        {
            // Nobody gets this object, and the node survives a full disk during an optional snapshot.
            Drop();
            throw;
        }
    }

    public int Length => _length;

    public ScratchSpace Space => _space;

    /// <summary>Whether a reader must wait for the disk.</summary>
    public bool IsCold => _bytes is null;

    /// <summary>Returns the bytes, and keeps them in memory from now on.</summary>
    public byte[] Read()
    {
        _wasRead = true;
        if (_bytes is { } bytes)
            return bytes;
        bytes = ReadFile();
        Enter(bytes);
        return bytes;
    }

    /// <summary>Returns the bytes, but leaves them where they are, for a reader that reads everything once.</summary>
    public byte[] Peek() => _bytes ?? ReadFile();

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
        return bytes;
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
    public void MoveToDisk()
    {
        if (_extent is null)
            WriteFile(_bytes!);
        Leave();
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
    }

    private void Uncount()
    {
        if (_node is not null)
            _space.Memory.Remove(_node, _bytes!.Length);
        _node = null;
    }

    private void WriteFile(byte[] buffer)
    {
        if (_space.IsClosed)
            return;
        var bytes = buffer.AsSpan(0, _length);
        _checksum = XxHash3.HashToUInt64(bytes);
        _extent = _space.Write(bytes);
    }

    private byte[] ReadFile()
    {
        var bytes = new byte[_length];
        ReadFile(bytes);
        return bytes;
    }

    private void ReadFile(Span<byte> bytes)
    {
        _space.Read(_extent!.Value, bytes);
        if (XxHash3.HashToUInt64(bytes) != _checksum)
            throw new IOException($"{_space}: the disk returned other bytes than were written.");
    }
}
