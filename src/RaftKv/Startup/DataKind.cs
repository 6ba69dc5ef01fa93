using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>
/// Keeps a store and a user's state machine out of each other's directory. Their files have the same form, and one
/// command or snapshot of the wrong program would make the data useless.
/// </summary>
internal static class DataKind
{
    /// <summary>The advice for a store that cannot read its directory.</summary>
    public const string Advice =
        "If your own state machine has written this directory, start that program, or give the store another one.";

    /// <summary>No other state passes the reader of a store for so long by chance.</summary>
    private const int ConvincingBytes = 64 << 10;

    /// <summary>The bytes of another state may announce a block of any length.</summary>
    private const int MostReadBytes = 4 << 20;

    /// <exception cref="ForeignStorageException">The group has the commands or the snapshot of a store.</exception>
    public static async Task RequireNoStoreAsync(string directory, Recovered data)
    {
        var commands = data.State.Entries.Where(entry => entry.Kind == EntryKind.Command);
        if (!commands.All(StoreEvidence.IsReadable))
            return;
        var snapshot = data.Persister.NewestFullSnapshot;
        if (commands.Any() || (snapshot is not null && await IsOfStoreAsync(snapshot)))
            throw new ForeignStorageException(
                directory,
                "it has the data of a key-value store or a replicated class, and nothing has changed. Give the state "
                + "machine another DataDirectory.");
    }

    /// <exception cref="ForeignStorageException">The log has the commands of another program.</exception>
    public static Task RequireStoreAsync(string directory, Recovered data) =>
        data.State.Snapshot == SnapshotId.None && StoreEvidence.AreOfOtherProgram(data.State.Entries)
            ? throw new ForeignStorageException(directory, $"its log has no commands of a store. {Advice}")
            : Task.CompletedTask;

    /// <summary>A user's machine may be built on <see cref="KvStateMachine"/>, and then seldom has history.</summary>
    private static async Task<bool> IsOfStoreAsync(SnapshotFile snapshot)
    {
        var store = new KvSnapshotRestore(new KvOptions(), reservedBytes: 0, replace: _ => { });
        var restore = new ReplicaRestore(store);
        var wantedBytes = Math.Min(snapshot.StreamBytes - SnapshotHeader.ChecksumBytes, MostReadBytes);
        try
        {
            while (restore.BytesRead < wantedBytes)
            {
                var chunk = await snapshot.ReadAsync(restore.BytesRead);
                restore.Read(chunk.Span[..(int)Math.Min(chunk.Length, wantedBytes - restore.BytesRead)]);
                if (store.AcceptedBytes >= ConvincingBytes)
                    return store.HasHistory;
            }

            restore.Complete();
            return store.HasHistory;
        }
        catch (InvalidDataException)
        {
            return false;
        }
        finally
        {
            store.Abandon();
        }
    }
}
