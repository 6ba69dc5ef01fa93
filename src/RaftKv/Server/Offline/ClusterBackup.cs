using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Backups of a running cluster. A backup is a snapshot file with checksums, the same as a node's own. It contains the
/// state of one group and its members, but no log and no votes.
/// </summary>
public static class ClusterBackup
{
    /// <summary>
    /// Writes a snapshot from a running server to a file. The file gets its name when it is complete and durable.
    /// </summary>
    /// <param name="pieces">The snapshot, from <see cref="Client.Clerk.ReadSnapshotAsync"/>.</param>
    /// <param name="group">The group that the Clerk reads.</param>
    /// <param name="disk">The directory of the file.</param>
    /// <param name="name">The name of the file.</param>
    /// <returns>The snapshot's id and the length of its content.</returns>
    /// <exception cref="IOException">The disk fails, or the pieces were damaged on their way.</exception>
    public static Task<(SnapshotId Snapshot, long Bytes)> SaveAsync(
        IAsyncEnumerable<InstallSnapshot> pieces, GroupId group, IDisk disk, string name) =>
        SaveAsync(pieces, group, disk, name, static () => Task.FromResult(0u));

    /// <summary>Saves a snapshot, and then asks for its <see cref="SnapshotHeader.Origin"/>.</summary>
    internal static async Task<(SnapshotId Snapshot, long Bytes)> SaveAsync(
        IAsyncEnumerable<InstallSnapshot> pieces, GroupId group, IDisk disk, string name, Func<Task<uint>> findOrigin)
    {
        var temporary = name + TemporaryFiles.Suffix;
        SnapshotWriter? writer = null;
        try
        {
            await foreach (var piece in pieces)
            {
                if (piece.Offset == 0)
                {
                    await DiscardAsync();
                    await disk.DeleteAsync(temporary);
                    writer = await SnapshotWriter.CreateAsync(
                        disk, temporary, group, piece.Snapshot, new StorageOptions().SnapshotChunkBytes);
                }

                await writer!.WriteAsync(piece.Data);
            }

            if (writer is not { IsIntact: true })
                throw new IOException("The snapshot was damaged on its way. Try again.");
            await writer.SealAsync(await findOrigin());
            using var file = await writer.CompleteAsync(name);
            writer = null;
            return (file.Id, file.StreamBytes);
        }
        finally
        {
            await DiscardAsync();
        }

        ValueTask DiscardAsync()
        {
            var unfinished = writer;
            writer = null;
            return unfinished?.DiscardAsync() ?? ValueTask.CompletedTask;
        }
    }

    /// <summary>Reads a whole backup into a state machine. This verifies every byte.</summary>
    /// <param name="disk">The directory of the file.</param>
    /// <param name="name">The name of the file.</param>
    /// <param name="machine">The state machine; <see langword="null"/>: only verify the checksums.</param>
    /// <returns>The snapshot's id, the members at that time, and the length of the content.</returns>
    /// <exception cref="IOException">
    /// The file cannot be read or is damaged, or the state machine cannot read its content.
    /// </exception>
    public static async Task<(SnapshotId Snapshot, Configuration Members, long Bytes)> ReadAsync<TResult>(
        IDisk disk, string name, IStateMachine<TResult>? machine)
    {
        using var file = await SnapshotFile.OpenAsync(disk, name);
        return (file.Id, await ReadAsync(file, machine), file.StreamBytes);
    }

    /// <summary>Reads an open backup into a state machine.</summary>
    /// <returns>The members at the time of the backup.</returns>
    internal static async Task<Configuration> ReadAsync<TResult>(SnapshotFile file, IStateMachine<TResult>? machine)
    {
        if (machine is not null)
            RequireFull(file);
        var restore = new ReplicaRestore(machine?.BeginRestore());
        try
        {
            await file.ReadContentAsync(restore);
            restore.Complete();
        }
        catch (InvalidDataException problem)
        {
            throw new IOException($"{file.Name} cannot be read: {problem.Message}", problem);
        }

        return restore.Configuration;
    }

    /// <summary>
    /// Founds a new cluster with the state of a backup. Call this once on each of the first members, like
    /// <see cref="RaftNode.FoundAsync"/>, with the same backup and the same members. Members of the old cluster and of
    /// the new one refuse each other. If the call fails, the disk has nothing with which a node would start. The state
    /// does not change; for a key-value store, use <c>raftkv snapshot restore</c>, which moves the revision.
    /// The backup of any group becomes group 0. <see cref="RestoreGroupsAsync"/> keeps the numbers.
    /// </summary>
    /// <param name="source">The directory of the backup.</param>
    /// <param name="name">The backup's file name.</param>
    /// <param name="clusterId">The new cluster's name.</param>
    /// <param name="self">The member.</param>
    /// <param name="founders">The first members.</param>
    /// <param name="storage">Settings of the member's log.</param>
    /// <param name="disk">The member's empty disk.</param>
    /// <exception cref="IOException">A disk fails, or the backup is damaged.</exception>
    public static async Task RestoreAsync(
        IDisk source, string name, string clusterId, NodeId self, Configuration founders, StorageOptions storage,
        IDisk disk)
    {
        using var file = await SnapshotFile.OpenAsync(source, name);
        await RestoreFilesAsync(new() { [GroupId.First] = file }, new(clusterId, self), founders, storage, disk);
    }

    /// <summary>
    /// Like <see cref="RestoreAsync"/>, but restores the backups of several groups, each into the group from which it
    /// was saved. All first members must get the same backups.
    /// </summary>
    /// <param name="source">The directory of the backups.</param>
    /// <param name="names">The backups' file names, in any order.</param>
    /// <param name="clusterId">The new cluster's name.</param>
    /// <param name="self">The member.</param>
    /// <param name="founders">The first members of each group.</param>
    /// <param name="storage">Settings of the member's log.</param>
    /// <param name="disk">The member's empty disk.</param>
    /// <exception cref="ArgumentException">There is no name, or two backups are of the same group.</exception>
    /// <exception cref="IOException">A disk fails, or a backup is damaged.</exception>
    public static async Task RestoreGroupsAsync(
        IDisk source, IReadOnlyList<string> names, string clusterId, NodeId self, Configuration founders,
        StorageOptions storage, IDisk disk)
    {
        if (names.Count == 0)
            throw new ArgumentException("Name at least one backup.", nameof(names));
        var files = new SortedDictionary<GroupId, SnapshotFile>();
        try
        {
            foreach (var name in names)
            {
                var file = await SnapshotFile.OpenAsync(source, name);
                var group = file.Header.Group;
                if (files.TryAdd(group, file))
                    continue;
                file.Dispose();
                throw new ArgumentException($"{files[group].Name} and {name} are both of {group}.", nameof(names));
            }

            await RestoreFilesAsync(files, new(clusterId, self), founders, storage, disk);
        }
        finally
        {
            foreach (var file in files.Values)
                file.Dispose();
        }
    }

    /// <summary>
    /// The fingerprint of a restored cluster. It depends on the arguments only, so all members get the same. The
    /// checksum of a backup covers the old cluster's fingerprint.
    /// </summary>
    internal static ulong FoundingOf(
        Configuration founders, IEnumerable<SnapshotFile> parts, long? revisionBump, bool isEdited = false,
        ReadOnlySpan<byte> shardMap = default)
    {
        var hash = new XxHash3();
        hash.Append(ConfigurationCodec.Encode(founders));
        var bytes = new byte[sizeof(long)];
        var numbers = parts.SelectMany(
            part => (long[])[part.Id.Index.Value, part.Id.Term.Value, part.StreamBytes, part.Header.ContentChecksum]);
        foreach (var number in numbers.Append(revisionBump ?? -1))
        {
            BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
            hash.Append(bytes);
        }

        if (isEdited)
            hash.Append("edited"u8);
        hash.Append(shardMap);
        return Configuration.RestoredFounding(hash.GetCurrentHashAsUInt64());
    }

    private static async Task RestoreFilesAsync(
        SortedDictionary<GroupId, SnapshotFile> files, StorageIdentity owner, Configuration founders,
        StorageOptions storage, IDisk disk)
    {
        var founding = FoundingOf(founders, files.Values, 0);
        var members = new Dictionary<GroupId, Configuration>();
        // Verify the backups before anything is written.
        foreach (var (group, file) in files)
        {
            RequireFull(file);
            var old = await ReadAsync<bool>(file, null);
            members[group] = new Configuration(founders.Members, old.HighestId, founding);
        }

        await NewStorage.CreateAsync(disk, storage, owner, shards: 0, async node =>
        {
            foreach (var (group, file) in files)
            {
                var (persister, _) = await node.OpenGroupAsync(group, FirstStart.Joins);
                var copy = new Copy(file);
                await StoredState.ReplaceAsync(
                    persister, new(file.Id.Index.Next, file.Id.Term.Next), members[group], copy, copy.ReadNextAsync);
                await persister.FlushAsync();
            }

            // Only the restore knows that this snapshot is the cluster's first, and not one that a node took later.
            if (files.TryGetValue(GroupId.First, out var first))
                await new IncarnationFile(founding, Incarnation: 0, first.Id.Index.Next).WriteAsync(disk);
        });
    }

    private static void RequireFull(SnapshotFile file)
    {
        if (!file.IsFull)
            throw new IOException(
                $"{file.Name} contains only what has changed since entry {file.Header.Base}. Back up a running node.");
    }

    /// <summary>Copies the state out of a backup, without the old configuration before it.</summary>
    private sealed class Copy : ISnapshotCut, ISnapshotRestore
    {
        private readonly ArrayBufferWriter<byte> _piece = new();
        private readonly SnapshotFile _file;
        private readonly ReplicaRestore _head;
        private readonly long _contentBytes;
        private long _offset;

        public Copy(SnapshotFile file)
        {
            _file = file;
            _head = new ReplicaRestore(this);
            _contentBytes = file.StreamBytes - SnapshotHeader.ChecksumBytes;
        }

        /// <summary>Reads the next piece of the backup. Until then, there is nothing to write.</summary>
        public async Task ReadNextAsync()
        {
            if (_offset >= _contentBytes)
                return;
            var data = await _file.ReadAsync(_offset);
            _head.Read(data.Span[..(int)Math.Min(data.Length, _contentBytes - _offset)]);
            _offset += data.Length;
        }

        public void Read(ReadOnlySpan<byte> bytes) => _piece.Write(bytes);

        public bool WriteNext(IBufferWriter<byte> writer)
        {
            writer.Write(_piece.WrittenSpan);
            _piece.ResetWrittenCount();
            return _offset < _contentBytes;
        }

        public void Complete()
        {
        }

        public void Dispose()
        {
        }
    }
}
