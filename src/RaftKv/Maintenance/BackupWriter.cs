using System.Buffers;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>Writes a <see cref="BackupFile"/>. The file gets its name when it is complete and durable.</summary>
internal static class BackupWriter
{
    private const int CopiedBytes = 4 << 20;

    /// <summary>Writes the backup of a store with shards.</summary>
    /// <param name="disk">The directory of the file.</param>
    /// <param name="name">The name of the file.</param>
    /// <param name="mapVersion">The version of the store's map.</param>
    /// <param name="shards">The number of shards.</param>
    /// <param name="writeShard">Writes the backup of one shard into the same directory, under the given name.</param>
    public static async Task WriteShardsAsync(
        IDisk disk, string name, long mapVersion, int shards, Func<int, string, Task> writeShard)
    {
        var (temporary, partName) = (name + TemporaryFiles.Suffix, $"{name}.part{TemporaryFiles.Suffix}");
        try
        {
            using (var file = await disk.OpenAsync(temporary))
            {
                file.SetLength(0);
                file.Write(0, BackupFile.EncodeHeader(mapVersion, shards));
                for (var shard = 1; shard <= shards; shard++)
                {
                    await writeShard(shard, partName);
                    await AppendAsync(disk, partName, file);
                }
            }

            await disk.RenameAsync(temporary, name);
            await disk.FlushDirectoryAsync();
        }
        finally
        {
            await disk.DeleteAsync(partName);
            await disk.DeleteAsync(temporary);
        }
    }

    /// <summary>Writes the backup of one group from a state in memory.</summary>
    public static async Task WriteGroupAsync(
        IDisk disk, string name, GroupId group, SnapshotId id, Configuration members, KvStateMachine store)
    {
        var temporary = name + TemporaryFiles.Suffix;
        await disk.DeleteAsync(temporary);
        var chunkBytes = new StorageOptions().SnapshotChunkBytes;
        var writer = await SnapshotWriter.CreateAsync(disk, temporary, group, id, chunkBytes);
        try
        {
            using var cut = new ReplicaCut(members, store.Cut());
            var buffer = new ArrayBufferWriter<byte>();
            for (var hasMore = true; hasMore; buffer.ResetWrittenCount())
            {
                hasMore = cut.WriteNext(buffer);
                await writer.WriteAsync(buffer.WrittenMemory);
            }

            await writer.EndContentAsync();
            (await writer.CompleteAsync(name)).Dispose();
        }
        catch
        {
            await writer.DiscardAsync();
            throw;
        }
    }

    private static async Task AppendAsync(IDisk disk, string name, IDiskFile destination)
    {
        using var part = await disk.OpenAsync(name);
        var bytes = new byte[Math.Min(part.Length, CopiedBytes)];
        for (long offset = 0; await part.ReadAsync(offset, bytes) is > 0 and var read; offset += read)
        {
            destination.Write(destination.Length, bytes.AsMemory(0, read));
            await destination.FlushAsync();
        }
    }
}
