using System.Buffers;
using System.Text;
using RaftKv.Etcd;
using RaftKv.Etcd.Snapshots;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A snapshot of etcd in memory. Its reads never wait, so its methods need no loop.</summary>
internal sealed class SnapshotImage(byte[] bytes) : IDiskFile
{
    public long Length => bytes.Length;

    /// <summary>Imports the file, and passes the store through its own snapshot, as a restored node gets it.</summary>
    /// <exception cref="InvalidDataException">The file is refused.</exception>
    public KvStateMachine Restore(bool skipHashCheck = false) => Reopen(Import(KvLimits.Default, skipHashCheck));

    /// <exception cref="InvalidDataException">The file is refused.</exception>
    public KvStateMachine Import(KvLimits limits, bool skipHashCheck)
    {
        var store = new KvStateMachine(new KvOptions());
        SnapshotImport.ReadAsync(this, store, limits, skipHashCheck).GetAwaiter().GetResult();
        return store;
    }

    /// <summary>The rows of all buckets, by the names of the buckets.</summary>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public Dictionary<string, List<BoltElement>> ReadRows()
    {
        return ReadAllAsync().GetAwaiter().GetResult();

        async Task<Dictionary<string, List<BoltElement>>> ReadAllAsync()
        {
            var reader = await BoltReader.OpenAsync(this, Length);
            var rows = new Dictionary<string, List<BoltElement>>();
            await foreach (var (name, bucket) in reader.ReadBucketsAsync())
                rows[Encoding.UTF8.GetString(name.Span)] = await reader.ReadAsync(bucket).ToListAsync();
            return rows;
        }
    }

    /// <summary>Makes the snapshot of a store.</summary>
    public static byte[] Export(KvStateMachine store, int pageBytes)
    {
        using var export = new SnapshotExport(
            new KvRevisionReader(store.State), StoredUsers.Parse(store.Read(UserRules.Key).GetValueOrDefault().Span)!,
            new EtcdLimits { SnapshotPageBytes = pageBytes });
        while (!export.IsComplete)
            export.Step();
        return [.. export.Output.SelectMany(pages => pages), .. export.Hash];
    }

    /// <summary>Writes a store's own snapshot, and reads it into a new store.</summary>
    public static KvStateMachine Reopen(KvStateMachine store)
    {
        var (written, again) = (new ArrayBufferWriter<byte>(), new KvStateMachine(new KvOptions()));
        using (var cut = store.Cut())
        {
            while (cut.WriteNext(written))
            {
            }
        }

        var restore = again.BeginRestore();
        restore.Read(written.WrittenSpan);
        restore.Complete();
        return again;
    }

    public ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
    {
        var rest = bytes.AsMemory((int)Math.Min(offset, Length));
        var part = rest[..Math.Min(rest.Length, destination.Length)];
        part.CopyTo(destination);
        return new(part.Length);
    }

    public void Write(long offset, ReadOnlyMemory<byte> data) => throw new NotSupportedException();

    public void SetLength(long length) => throw new NotSupportedException();

    public ValueTask FlushAsync() => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
