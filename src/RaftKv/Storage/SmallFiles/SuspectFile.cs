using System.Buffers.Binary;
using System.Globalization;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The <see cref="SmallFile"/> that marks those snapshots of a group which contain a command that its build refused.
/// It has the index of that command, and those of the first and the last such snapshot, with 8 bytes each.
/// </summary>
/// <remarks>
/// The file is durable before the snapshot that it marks. It says nothing about other snapshots, so a sound one ends
/// the suspicion in the moment in which it comes into force.
/// </remarks>
internal sealed class SuspectFile(IDisk disk, GroupId group, bool exists)
{
    /// <summary>The beginning of the name. The number of the group follows.</summary>
    public const string Prefix = "suspect-";

    private const int ContentBytes = 24;

    private readonly SmallFile _file = new(NameOf(group), [.. "RKVSUSP1"u8], new FormatVersions(1, 1), ContentBytes);
    private bool _exists = exists;
    private (LogIndex Entry, LogIndex First, LogIndex Last) _stored;
    private Task _writing = Task.CompletedTask;

    public string Name => NameOf(group);

    /// <summary>The entry that makes the group's present state suspect; zero if that is sound.</summary>
    public LogIndex Entry { get; set; }

    /// <summary>The group that a file marks; <see langword="null"/> if it is another kind of file.</summary>
    public static GroupId? GroupOf(string name) => name.StartsWith(Prefix, StringComparison.Ordinal)
        && int.TryParse(name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? new GroupId(number)
            : null;

    /// <summary>Reads the file for a group that is opened with a snapshot. A damaged file marks that one.</summary>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public async Task ReadAsync(LogIndex snapshot)
    {
        await EndOfAsync(_writing);
        // The operator may have deleted the file while only this group was stopped.
        _exists = _exists && (await disk.ListAsync()).Contains(Name);
        _stored = !_exists ? default
            : await _file.ReadAsync(disk) is { } content ? (Field(content, 0), Field(content, 1), Field(content, 2))
            : (snapshot, snapshot, snapshot);
        Restored(snapshot);

        static LogIndex Field(byte[] content, int number) =>
            new(BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(number * sizeof(long))));
    }

    /// <summary>Notes that a snapshot has replaced the state.</summary>
    public void Restored(LogIndex snapshot) =>
        Entry = snapshot >= _stored.First && snapshot <= _stored.Last ? _stored.Entry : LogIndex.Zero;

    /// <summary>Marks a snapshot that is about to become durable.</summary>
    /// <param name="snapshot">Its index.</param>
    /// <param name="entry">The entry that makes it suspect.</param>
    /// <param name="inForce">The snapshot with which the group would start now. It keeps its mark.</param>
    /// <exception cref="DiskFullException">The disk has no room for the file.</exception>
    public Task MarkAsync(LogIndex snapshot, LogIndex entry, LogIndex inForce) =>
        _writing = WriteAfterAsync(_writing, snapshot, entry, inForce);

    /// <summary>Deletes the file of a group that does not run.</summary>
    public async Task DeleteAsync()
    {
        await EndOfAsync(_writing);
        if (!_exists)
            return;
        await _file.DiscardAsync(disk);
        _exists = false;
        _stored = default;
    }

    private static string NameOf(GroupId group) => Prefix + group.Value.ToString(CultureInfo.InvariantCulture);

    private static async Task EndOfAsync(Task write)
    {
        try
        {
            await write;
        }
        catch (Exception failure) when (failure is IOException or DiskFullException or ObjectDisposedException)
        {
            // The caller of that write has got the failure.
        }
    }

    private async Task WriteAfterAsync(Task previous, LogIndex snapshot, LogIndex entry, LogIndex inForce)
    {
        await EndOfAsync(previous);
        var (first, last) = _stored != default && _stored.Last >= inForce
            ? (LogIndex.Min(_stored.First, snapshot), LogIndex.Max(_stored.Last, snapshot))
            : (snapshot, snapshot);
        var content = new byte[ContentBytes];
        BinaryPrimitives.WriteInt64LittleEndian(content, entry.Value);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(8), first.Value);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(16), last.Value);
        if (!await _file.TryWriteAsync(disk, content))
            throw new DiskFullException($"the disk has no room for the file {Name}");
        _exists = true;
        _stored = (entry, first, last);
    }
}
