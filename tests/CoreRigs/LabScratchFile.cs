using RaftKv.KeyValue;

namespace RaftKv.CoreRigs;

/// <summary>A scratch file in memory. A read fails unless it names a write that no later one has touched.</summary>
internal sealed class LabScratchFile : IScratchFile
{
    /// <summary>The bytes of each write, by its offset.</summary>
    public Dictionary<long, byte[]> Content { get; } = [];

    public int Writes { get; private set; }

    public bool IsFull { get; set; }

    /// <summary>The code of a failed write. Only 28 says that the disk is merely full.</summary>
    public int ErrorCode { get; set; } = 5;

    public void Read(long offset, Span<byte> destination) => Content[offset].CopyTo(destination);

    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        if (IsFull)
            throw new IOException("No space left on device.", ErrorCode);
        var end = offset + data.Length;
        foreach (var old in Content.Where(old => old.Key < end && offset < old.Key + old.Value.Length).ToList())
            Content.Remove(old.Key);
        Content.Add(offset, data.ToArray());
        Writes++;
    }

    public void Dispose() => Content.Clear();
}
