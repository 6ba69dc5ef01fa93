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
    public static async Task<(SnapshotId Snapshot, long Bytes)> SaveAsync(
        IAsyncEnumerable<InstallSnapshot> pieces, GroupId group, IDisk disk, string name)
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

            if (writer is not { IsWhole: true })
                throw new IOException("The snapshot was damaged on its way. Try again.");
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
        if (machine is not null)
            RequireWhole(file);
        var restore = new ReplicaRestore(machine?.BeginRestore());
        try
        {
            await file.ReadContentAsync(restore);
            restore.Complete();
        }
        catch (InvalidDataException problem)
        {
            throw new IOException($"{name} cannot be read: {problem.Message}", problem);
        }

        return (file.Id, restore.Configuration, file.StreamBytes);
    }

    /// <summary>
    /// Founds a new cluster with the state of a backup. Call this once on each of the first members, like
    /// <see cref="RaftNode.FoundAsync"/>, with the same backup and the same members. Members of the old cluster and of
    /// the new one refuse each other.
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
        // Verify the backup before anything is written.
        var (taken, old, _) = await ReadAsync<bool>(source, name, null);
        using var file = await SnapshotFile.OpenAsync(source, name);
        RequireWhole(file);
        var (persister, _) = await Persister.OpenAsync(disk, storage, new(clusterId, self), FirstStart.Joins);
        using (persister)
        {
            var snapshot = new SnapshotId(taken.Index.Next, taken.Term.Next);
            var copy = new Copy(file);
            using (var cut = new ReplicaCut(Found(founders, old, snapshot), copy))
                await persister.SaveSnapshotAsync(snapshot, cut, copy.ReadNextAsync);

            // One flush writes both records, so a crash leaves either a blank member or the whole state.
            persister.Append(new(1, StorageWriteKind.HardState) { HardState = new(snapshot.Term, NodeId.None) });
            persister.Append(new(2, StorageWriteKind.Reset) { Snapshot = snapshot });
            await persister.FlushAsync();
            await persister.MaintainAsync();
        }
    }

    private static void RequireWhole(SnapshotFile file)
    {
        if (!file.IsWhole)
            throw new IOException(
                $"{file.Name} contains only what has changed since entry {file.Header.Base}. Back up a running node.");
    }

    /// <summary>
    /// The first configuration. Its fingerprint is the same on all members, and differs from the old cluster's.
    /// </summary>
    private static Configuration Found(Configuration founders, Configuration old, SnapshotId snapshot)
    {
        var members = ConfigurationCodec.Encode(new Configuration(founders.Members, old.HighestId, old.Founding));
        var text = new byte[members.Length + sizeof(long)];
        members.CopyTo(text, 0);
        BinaryPrimitives.WriteInt64LittleEndian(text.AsSpan(members.Length), snapshot.Index.Value);
        return new Configuration(founders.Members, old.HighestId, XxHash3.HashToUInt64(text) | 1);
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
