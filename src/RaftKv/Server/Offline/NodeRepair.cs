using System.ComponentModel;
using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Replaces the damaged log and snapshots of a stopped node by a snapshot from the other members. The node forgets
/// everything else, even its votes.
/// </summary>
/// <remarks>
/// This is safe because the other members first commit a new entry without the node, and the snapshot contains that
/// entry. So the node has every committed entry that it ever acknowledged. A vote from before the damage elects nobody
/// any more: the candidate lacks the new entry, and needs the vote of a member that has it
/// (<c>docs/internals/design.md</c>).
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeRepair
{
    private const string Received = "repair" + TemporaryFiles.Suffix;

    /// <summary>Repairs a node with one group. If it is interrupted, run it again.</summary>
    /// <param name="clusterId">The cluster's name.</param>
    /// <param name="self">The node and its address.</param>
    /// <param name="storage">Settings of the node's log.</param>
    /// <param name="disk">The node's disk. No one else may use it at the same time.</param>
    /// <param name="members">Addresses of members. The readable part of the data may name more.</param>
    /// <param name="read">
    /// Reads the snapshot from members at these addresses, see <see cref="Client.RepairSnapshot"/>. It also gets the
    /// <see cref="Configuration.Founding"/> of the node's cluster, or 0 if that is lost.
    /// </param>
    /// <returns>The snapshot that the node has now.</returns>
    /// <exception cref="IOException">The disk fails, or no other member is known.</exception>
    public static async Task<SnapshotId> RunAsync(
        string clusterId, Member self, StorageOptions storage, IDisk disk, IEnumerable<string> members,
        Func<IReadOnlyList<string>, ulong, IAsyncEnumerable<InstallSnapshot>> read)
    {
        var stored = await FindMembersAsync(disk);
        string[] others =
        [
            .. stored.Members.Select(member => member.Address).Union(members).Where(address => address != self.Address),
        ];
        if (others.Length == 0)
            throw new LoneMemberException();
        Moments.Reach(Moment.RepairAsks);
        var (snapshot, _) = await ClusterBackup.SaveAsync(
            read(others, stored.Founding), GroupId.First, disk, Received);
        await ClusterBackup.ReadAsync<bool>(disk, Received, null);

        // After a crash from here on, the log is still damaged or missing, and the next start repairs it again.
        await disk.RenameAsync(Received, SnapshotHeader.FileName(GroupId.First, snapshot));
        Moments.Reach(Moment.RepairReplaces);
        await disk.FlushDirectoryAsync();
        foreach (var name in (await disk.ListAsync()).OrderDescending(StringComparer.Ordinal))
        {
            if (!SegmentHeader.TryParseName(name, out _))
                continue;
            await disk.DeleteAsync(name);
            await disk.FlushDirectoryAsync();
        }

        var state = new LogSummary(new HardState(snapshot.Term, NodeId.None), snapshot, snapshot.Index);
        using var log = await WriteAheadLog.CreateAsync(
            disk, storage, new StorageIdentity(clusterId, self.Id), [(GroupId.First, state)]);
        return snapshot;
    }

    /// <summary>
    /// The newest members that the readable part of the data names. Entries and snapshots from before a reset of the
    /// log do not count: after a recovery, they belong to the old cluster.
    /// </summary>
    internal static async Task<Configuration> FindMembersAsync(IDisk disk)
    {
        var inSnapshot = Found.None;
        var inLog = Found.None;
        foreach (var name in (await disk.ListAsync()).Order(StringComparer.Ordinal))
        {
            try
            {
                if (SegmentHeader.TryParseName(name, out var sequence))
                {
                    inLog = LastMembersIn(await StorageInspection.ReadAsync(disk, name), name, sequence, inLog);
                }
                else if (SnapshotHeader.TryParseName(name, out var group, out var id) && group == GroupId.First)
                {
                    using var file = await SnapshotFile.OpenAsync(disk, name);
                    inSnapshot = new Found(id.Index, await ReplicaRestore.ReadConfigurationAsync(file));
                }
            }
            catch (Exception damage) when (damage is CorruptStorageException or InvalidDataException)
            {
                // Another file may name them.
            }
        }

        return inLog.Index > inSnapshot.Index ? inLog.Members : inSnapshot.Members;
    }

    private static Found LastMembersIn(byte[] segment, string name, long sequence, Found last)
    {
        var header = SegmentHeader.Decode(
            segment, name, sequence, SegmentHeader.OwnerOf(segment, name), out var checksum);
        foreach (var batch in StoredBatch.ReadSurviving(segment, header, checksum))
        {
            var records = batch.Records.Span;
            while (RecordCodec.TryDecode(ref records, out var group, out var write))
            {
                if (group != GroupId.First)
                    continue;
                if (write.Kind == StorageWriteKind.Reset)
                    last = new Found(write.Snapshot.Index, Configuration.Empty);
                foreach (var entry in write.Entries.Span)
                {
                    if (entry.Kind == EntryKind.Configuration
                        && ConfigurationCodec.TryDecode(entry.Data.Span, out var members))
                        last = new Found(entry.Index, members);
                }
            }
        }

        return last;
    }

    private sealed record Found(LogIndex Index, Configuration Members)
    {
        public static Found None { get; } = new(LogIndex.Zero, Configuration.Empty);
    }
}
