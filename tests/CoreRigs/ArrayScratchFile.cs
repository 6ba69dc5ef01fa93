using RaftKv.KeyValue;

namespace RaftKv.CoreRigs;

/// <summary>A scratch file in an array. Discarded bytes become zeros, so that reading them stands out.</summary>
internal sealed class ArrayScratchFile : IScratchFile
{
    private byte[]? _content = [];

    public void Read(long offset, Span<byte> destination)
    {
        ObjectDisposedException.ThrowIf(_content is null, this);
        _content.AsSpan((int)offset, destination.Length).CopyTo(destination);
    }

    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        ObjectDisposedException.ThrowIf(_content is null, this);
        var end = (int)offset + data.Length;
        if (end > _content.Length)
            Array.Resize(ref _content, Math.Max(2 * _content.Length, end));
        data.CopyTo(_content.AsSpan((int)offset));
    }

    public void Discard(long offset, long length)
    {
        ObjectDisposedException.ThrowIf(_content is null, this);
        if (offset < _content.Length)
            _content.AsSpan((int)offset, (int)Math.Min(length, _content.Length - offset)).Clear();
    }

    public void Dispose() => _content = null;
}
