using System.Buffers.Binary;
using System.IO.Hashing;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>Founds a cluster with a store that does not come from one of RaftKv's backups.</summary>
internal static class StoreImport
{
    /// <summary>Like <see cref="StoreBackup.RestoreAsync"/>, for a store that is in memory.</summary>
    /// <param name="store">The store.</param>
    /// <param name="source">A hash of the file. Members with different files refuse each other.</param>
    /// <param name="options">The member's options.</param>
    /// <param name="founders">The first members.</param>
    /// <param name="disk">The member's empty disk.</param>
    /// <param name="revisionBump">How far the revision moves ahead; <see langword="null"/>: to the clock.</param>
    public static async Task FoundAsync(
        KvStateMachine store, byte[] source, KvServerOptions options, Configuration founders, IDisk disk,
        long? revisionBump)
    {
        StoreRestart.RequireBump(revisionBump);
        store.BumpRevision(revisionBump);
        var bump = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bump, revisionBump ?? -1);
        var founding = Configuration.RestoredFounding(
            XxHash3.HashToUInt64([.. ConfigurationCodec.Encode(founders), .. source, .. bump]));
        var owner = new StorageIdentity(options.ClusterId, options.Replica.Raft.Id);
        await NewStorage.CreateAsync(disk, options.Storage, owner, shards: 0, async storage =>
        {
            var (group, _) = await storage.OpenGroupAsync(GroupId.First, FirstStart.Joins);
            await StoredState.ReplaceAsync(
                group, new SnapshotId(new LogIndex(1), new Term(1)),
                new Configuration(founders.Members, founders.HighestId, founding), store.Cut());
            await storage.FlushAsync();
        });
    }
}
