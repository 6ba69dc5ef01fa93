using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Storage;

/// <summary>
/// The <see cref="SmallFile"/> with the longest promise that any group of a node gives for a <see cref="Lease"/>, in
/// ticks (8 bytes). A node that has never used leases has no such file.
/// </summary>
internal sealed class PromiseFile
{
    /// <summary>The name of the file.</summary>
    public const string Name = "promise";

    private static readonly SmallFile _file = new(Name, [.. "RKVPROM1"u8], new FormatVersions(1, 1), sizeof(long));

    private readonly IDisk _disk;

    /// <summary>The time for which the next start waits at least.</summary>
    private TimeSpan _stored;

    /// <summary>The longest promise of the groups that this process has started.</summary>
    private TimeSpan _needed;
    private Task _writing = Task.CompletedTask;

    private PromiseFile(IDisk disk, TimeSpan stored)
    {
        _disk = disk;
        _stored = stored;
    }

    /// <summary>Whether an earlier process has promised more than this one does.</summary>
    public bool IsTooLong => _stored > _needed;

    /// <summary>Reads the file. A damaged one stands for the longest promise.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="names">The names in it.</param>
    /// <exception cref="ForeignStorageException">The file has an unknown version.</exception>
    public static async Task<PromiseFile> OpenAsync(IDisk disk, IReadOnlyList<string> names)
    {
        if (!names.Contains(Name))
            return new PromiseFile(disk, TimeSpan.Zero);
        var longest = Lease.LongestPromise.Ticks;
        var content = await _file.ReadAsync(disk);
        var ticks = content is null ? longest : BinaryPrimitives.ReadInt64LittleEndian(content);
        return new PromiseFile(disk, TimeSpan.FromTicks(Math.Clamp(ticks, 0, longest)));
    }

    /// <summary>Stores the promise of a group that starts, unless a longer one is stored.</summary>
    public async Task<StoredPromises> RaiseAsync(TimeSpan promise)
    {
        var earlier = _stored;
        if (promise > _needed)
            _needed = promise;
        await UpdateAsync(mayLower: false);
        return new StoredPromises(earlier, _stored);
    }

    /// <summary>Shortens the wait of the next start. Call it when the earlier process's promises have ended.</summary>
    public Task LowerAsync() => UpdateAsync(mayLower: true);

    private Task UpdateAsync(bool mayLower) => _writing = WriteAfterAsync(_writing, mayLower);

    private async Task WriteAfterAsync(Task previous, bool mayLower)
    {
        await previous;
        var promise = _needed;
        if (promise == _stored || (IsTooLong && !mayLower))
            return;
        // A write that fails may still have replaced the file.
        if (IsTooLong)
            _stored = promise;
        var content = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(content, promise.Ticks);
        // The node works without it: reads take a round, or the next start waits longer.
        if (await _file.TryWriteAsync(_disk, content))
            _stored = promise;
    }
}
