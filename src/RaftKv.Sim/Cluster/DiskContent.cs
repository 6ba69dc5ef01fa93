using System.IO.Hashing;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>The state that a server would read from some files at its next start.</summary>
/// <param name="Log">Its term, its vote and its entries.</param>
/// <param name="SnapshotHash">The hash of its snapshot's content; 0 if that was not read.</param>
internal sealed record DiskContent(RecoveredState Log, ulong SnapshotHash)
{
    public LogIndex LastIndex => Log.Entries.Count == 0 ? Log.Snapshot.Index : Log.Entries[^1].Index;

    /// <summary>Reads the files at once, and does not change them.</summary>
    /// <exception cref="IOException">The server would refuse to start.</exception>
    public static DiskContent Read(KvServer server, IReadOnlyDictionary<string, SimFile> files, bool readsSnapshot)
    {
        // Faults must not aim at the moments of this start.
        var listener = Moments.Listener;
        Moments.Listener = null;
        var reading = ReadAsync(server, new ReadOnlyDisk(files), readsSnapshot);
        Moments.Listener = listener;
        return reading.IsCompleted
            ? reading.GetAwaiter().GetResult()
            : throw new InvalidOperationException("The storage waits for something other than its disk.");
    }

    public override string ToString()
    {
        var entries = new XxHash3();
        foreach (var entry in Log.Entries.Where(each => each.Index > Log.Snapshot.Index))
            entries.Append(entry.Data.Span);
        return $"{Log.HardState}, snapshot {Log.Snapshot} #{SnapshotHash:x} and entries up to {LastIndex} "
            + $"#{entries.GetCurrentHashAsUInt64():x}";
    }

    private static async Task<DiskContent> ReadAsync(KvServer server, ReadOnlyDisk disk, bool readsSnapshot)
    {
        var options = server.Node.Options;
        var owner = new StorageIdentity(options.ClusterId, options.Id);
        using var storage = await NodeStorage.OpenAsync(disk, options.Storage, owner, isNew: false);
        var stored = options.StoredAs(server.Group, server.Replica.Raft.Id);
        var (persister, log) = await storage.OpenGroupAsync(stored, FirstStart.Refused);
        if (!readsSnapshot || log.Snapshot == SnapshotId.None)
            return new DiskContent(log, 0);
        var content = new HashedContent();
        await persister.RestoreSnapshotAsync(log.Snapshot, content);
        return new DiskContent(log, content.Hash.GetCurrentHashAsUInt64());
    }

    private sealed class HashedContent : ISnapshotRestore
    {
        public XxHash3 Hash { get; } = new();

        public void Read(ReadOnlySpan<byte> bytes) => Hash.Append(bytes);

        public void BeginChanges()
        {
        }

        public void Complete()
        {
        }
    }
}
