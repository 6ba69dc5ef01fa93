using System.Runtime.InteropServices;
using RaftKv.Platform;

namespace RaftKv.Bench;

/// <summary>
/// A disk in native memory, because the garbage collector does not see the files on a real disk either.
/// </summary>
internal sealed class MemoryDisk : IDisk, IDisposable
{
    private readonly SortedDictionary<string, MemoryFile> _files = new(StringComparer.Ordinal);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<string>> ListAsync() => new([.. _files.Keys]);

    /// <inheritdoc/>
    public ValueTask<IDiskFile> OpenAsync(string name)
    {
        if (!_files.TryGetValue(name, out var file))
            _files.Add(name, file = new MemoryFile(this));
        return new(file);
    }

    /// <inheritdoc/>
    public ValueTask RenameAsync(string from, string to)
    {
        _files.Remove(from, out var file);
        _files.GetValueOrDefault(to)?.SetLength(0);
        _files[to] = file!;
        return default;
    }

    /// <inheritdoc/>
    public ValueTask DeleteAsync(string name)
    {
        if (_files.Remove(name, out var file))
            file.SetLength(0);
        return default;
    }

    /// <inheritdoc/>
    public async ValueTask FlushDirectoryAsync() => await Task.Yield();

    /// <summary>Frees the memory of all files.</summary>
    public void Dispose()
    {
        foreach (var file in _files.Values)
            file.SetLength(0);
    }

    private sealed unsafe class MemoryFile(MemoryDisk disk) : IDiskFile
    {
        private const int BlockBytes = 1 << 16;

        // 0: the block holds only zeros.
        private readonly List<nint> _blocks = [];

        public long Length { get; private set; }

        public ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
        {
            var read = (int)Math.Min(destination.Length, Math.Max(0, Length - offset));
            for (var done = 0; done < read;)
            {
                var (block, start) = Math.DivRem(offset + done, BlockBytes);
                var part = destination.Span[done..read];
                part = part[..Math.Min(part.Length, BlockBytes - (int)start)];
                if (_blocks[(int)block] != 0)
                    Block((int)block).Slice((int)start, part.Length).CopyTo(part);
                else
                    part.Clear();
                done += part.Length;
            }

            return new(read);
        }

        public void Write(long offset, ReadOnlyMemory<byte> data)
        {
            if (offset + data.Length > Length)
                SetLength(offset + data.Length);
            while (!data.IsEmpty)
            {
                var (block, start) = Math.DivRem(offset, BlockBytes);
                var length = Math.Min(data.Length, BlockBytes - (int)start);
                data.Span[..length].CopyTo(Block((int)block)[(int)start..]);
                (offset, data) = (offset + length, data[length..]);
            }
        }

        public void SetLength(long length)
        {
            Length = length;
            var blocks = (int)((length + BlockBytes - 1) / BlockBytes);
            while (_blocks.Count < blocks)
                _blocks.Add(0);
            for (var block = blocks; block < _blocks.Count; block++)
                NativeMemory.Free((void*)_blocks[block]);
            _blocks.RemoveRange(blocks, _blocks.Count - blocks);
        }

        public ValueTask FlushAsync() => disk.FlushDirectoryAsync();

        public void Dispose()
        {
        }

        private Span<byte> Block(int index)
        {
            if (_blocks[index] == 0)
                _blocks[index] = (nint)NativeMemory.AllocZeroed(BlockBytes);
            return new Span<byte>((void*)_blocks[index], BlockBytes);
        }
    }
}
