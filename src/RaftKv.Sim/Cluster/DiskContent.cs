using System.IO.Hashing;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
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
        var content = readsSnapshot ? new HashedContent() : null;
        return new DiskContent(Read(server, files, content), content?.Hash.GetCurrentHashAsUInt64() ?? 0);
    }

    /// <summary>Describes the content by the state that its snapshot restores, and not by the bytes.</summary>
    /// <exception cref="IOException">The server would refuse to start.</exception>
    public static string DescribeRestored(KvServer server, IReadOnlyDictionary<string, SimFile> files)
    {
        var store = new KvStateMachine(new KvOptions { Sizes = server.StateMachine.Sizes });
        var log = Read(server, files, new ReplicaRestore(store.BeginRestore()));
        return $"{new DiskContent(log, store.StateHash)} at revision {store.Revision}";
    }

    public override string ToString()
    {
        var entries = new XxHash3();
        foreach (var entry in Log.Entries.Where(each => each.Index > Log.Snapshot.Index))
            entries.Append(entry.Data.Span);
        return $"{Log.HardState}, snapshot {Log.Snapshot} #{SnapshotHash:x} and entries up to {LastIndex} "
            + $"#{entries.GetCurrentHashAsUInt64():x}";
    }

    /// <summary>Reads the log, and gives the snapshot to a restore if there is one.</summary>
    public static RecoveredState Read(
        KvServer server, IReadOnlyDictionary<string, SimFile> files, ISnapshotRestore? restore)
    {
        // Faults must not aim at the moments of this start.
        var listener = Moments.Listener;
        Moments.Listener = null;
        var reading = ReadAsync(server, new ReadOnlyDisk(files), restore);
        Moments.Listener = listener;
        return reading.IsCompleted
            ? reading.GetAwaiter().GetResult()
            : throw new InvalidOperationException("The storage waits for something other than its disk.");
    }

    private static async Task<RecoveredState> ReadAsync(KvServer server, ReadOnlyDisk disk, ISnapshotRestore? restore)
    {
        var options = server.Node.Options;
        var owner = new StorageIdentity(options.ClusterId, options.Id);
        // The running node must not log what only this copy has lost.
        var silent = options.Storage with { TailCut = null };
        using var storage = await NodeStorage.OpenAsync(disk, silent, owner, isNew: false);
        var stored = options.StoredAs(server.Group, server.Replica.Raft.Id);
        var (persister, log) = await storage.OpenGroupAsync(stored, FirstStart.Refused);
        if (restore is not null && log.Snapshot != SnapshotId.None)
            await persister.RestoreSnapshotAsync(log.Snapshot, restore);
        return log;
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
