using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using RaftKv.Platform;

namespace Samples;

/// <summary>A file of records that survives crashes. Each record is a line of JSON after its checksum.</summary>
public sealed class Journal<T>
{
    private const int ChecksumLength = 8;

    private readonly IDiskFile _file;
    private IOException? _failure;

    internal Journal(IDiskFile file, byte[] stored)
    {
        _file = file;
        var (records, end) = (new List<T>(), 0);
        // A power loss may have torn the last records. They were never flushed, so nobody relies on them.
        while (NextLine(stored.AsSpan(end)) is { Length: > 0 } line)
        {
            records.Add(JsonSerializer.Deserialize<T>(line[ChecksumLength..])!);
            end += line.Length;
        }

        file.SetLength(end);
        Recovered = records;
    }

    /// <summary>The records that the file had when it was opened, oldest first.</summary>
    public IReadOnlyList<T> Recovered { get; }

    /// <summary>Adds a record. It survives a power loss only after the next flush.</summary>
    public void Write(T record)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(record);
        byte[] line = [.. ChecksumOf(json), .. json, (byte)'\n'];
        _file.Write(_file.Length, line);
    }

    public async Task FlushAsync()
    {
        try
        {
            await _file.FlushAsync();
        }
        catch (IOException failure)
        {
            _failure = failure;
        }

        // Only one flush reports a failed write. Others may end before the process does, and must fail, too.
        if (_failure is not null)
            throw _failure;
    }

    public Task AppendAsync(T record)
    {
        Write(record);
        return FlushAsync();
    }

    /// <returns>The first line; empty if it is torn.</returns>
    private static ReadOnlySpan<byte> NextLine(ReadOnlySpan<byte> bytes)
    {
        var line = bytes[..(bytes.IndexOf((byte)'\n') + 1)];
        return line.Length > ChecksumLength && line.StartsWith(ChecksumOf(line[ChecksumLength..^1])) ? line : [];
    }

    private static byte[] ChecksumOf(ReadOnlySpan<byte> json) =>
        Encoding.ASCII.GetBytes($"{Crc32.HashToUInt32(json):x8}");
}

public static class Journal
{
    public static async Task<Journal<T>> OpenAsync<T>(IDisk disk, string name = "journal")
    {
        var file = await disk.OpenAsync(name);
        var stored = new byte[file.Length];
        await file.ReadAsync(0, stored);
        var journal = new Journal<T>(file, stored);

        // The last process may have died before its flush. What this one has read must not vanish later.
        await journal.FlushAsync();
        await disk.FlushDirectoryAsync();
        return journal;
    }
}
