using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>
/// Makes a new cluster from the damaged log of a lone member without shards. It keeps the newest snapshot, and the
/// entries that follow it up to the damage.
/// </summary>
/// <remarks>
/// The log stays damaged until its replacement is complete. So a crash never lets the node start with a shortened log,
/// which would use revisions twice.
/// </remarks>
internal sealed class StoreSalvage
{
    /// <summary>The beginning of every <see cref="CopyPrefix"/>.</summary>
    public const string DamagedPrefix = "damaged-";

    private readonly KvServerOptions _options;
    private readonly IDisk _disk;
    private readonly SnapshotId _snapshot;
    private readonly DamagedLog _log;

    private StoreSalvage(KvServerOptions options, IDisk disk, SnapshotId snapshot, DamagedLog log)
    {
        _options = options;
        _disk = disk;
        _snapshot = snapshot;
        _log = log;
    }

    /// <summary>The last entry that the new cluster keeps, the members there, and the unreadable commands.</summary>
    public required StoredMembers Kept { get; init; }

    /// <summary>Turns authentication off. By default, a salvage turns it on if the store has a root.</summary>
    public bool DisablesAuthentication { get; set; }

    /// <summary>Members that join the new cluster need ids above this one.</summary>
    public NodeId HighestId =>
        new(Math.Max(Kept.Configuration.HighestId.Value, _log.LastMembers?.HighestId.Value ?? 0));

    /// <summary>Says which entries are lost, as a sentence.</summary>
    public string Loss => _log.HighestIndex > Kept.LastIndex
        ? $"The entries from {Kept.LastIndex.Next} to at least {_log.HighestIndex} are lost."
        : $"No entry after {Kept.LastIndex} is readable. If there were any, they are lost.";

    /// <summary>The beginning of the names under which the damaged files stay in the directory.</summary>
    public string CopyPrefix => $"{DamagedPrefix}{First.Index}-";

    /// <summary>The first snapshot of the new cluster.</summary>
    private SnapshotId First => new(_log.HighestIndex.Next, _log.HighestTerm.Next);

    /// <summary>Reads a directory that a <see cref="StoreRecovery"/> has found damaged, and changes nothing.</summary>
    /// <param name="options">The node's options. Its address may be new.</param>
    /// <param name="disk">The node's disk. No one else may use it at the same time.</param>
    /// <returns>
    /// <see langword="null"/> if the node has shards, lacks its snapshot, or had other voters, which may have all.
    /// </returns>
    /// <exception cref="IOException">The disk fails, the snapshot is damaged, or a class needs its host.</exception>
    public static async Task<StoreSalvage?> OpenAsync(KvServerOptions options, IDisk disk)
    {
        var self = options.Replica.Raft.Id;
        var names = await disk.ListAsync();
        var snapshot = NewestSnapshotIn(names);
        var log = await DamagedLog.ReadAsync(disk, new StorageIdentity(options.ClusterId, self), snapshot);
        if (await LayoutFile.ReadAsync(disk) > 0 || log.HasOtherGroups || log.NeedsLaterSnapshot)
            return null;
        var inSnapshot = await ReadSnapshotAsync(disk, snapshot, state: null);
        var reader = new KvStateMachine(new KvOptions { Class = options.KeyValue.Class });
        var kept = StoredMembers.Of(snapshot, inSnapshot, log.Entries, reader.WhyUnreadable);
        if (!IsAlone(kept.Configuration) || !IsAlone(log.LastMembers ?? kept.Configuration))
            return null;
        StoreRecovery.RequireHost(self, kept);
        StoreEvidence.Require(self, snapshot, log.Entries);
        return new StoreSalvage(options, disk, snapshot, log) { Kept = kept };

        bool IsAlone(Configuration members) => members is { IsJoint: false, Voters: [var only] } && only == self;
    }

    /// <summary>The error for data that <see cref="OpenAsync"/> has refused.</summary>
    public static IOException RefusalOf(CorruptStorageException damage) => new(
        $"{damage.Message}. Nothing has changed. A damaged log can be recovered only if the node has its snapshot and "
            + "no shards, and the part before the damage names it as the only voter. Recover another member, or "
            + "restore a backup into new directories. Without shards, a snapshot file of a member can serve as one, "
            + "but all writes after that snapshot are then lost, even if clients were told that they succeeded.",
        damage);

    /// <summary>Reads from the state that the new cluster gets, and changes nothing.</summary>
    /// <exception cref="IOException">The disk fails.</exception>
    public async Task<T> ReadKeptAsync<T>(Func<KvStateMachine, T> read)
    {
        var store = new KvStateMachine(_options.KeyValue);
        try
        {
            await LoadAsync(store);
            return read(store);
        }
        finally
        {
            store.Close();
        }
    }

    /// <summary>Makes the node the only member of a new cluster. If it is interrupted, salvage again.</summary>
    /// <param name="entropy">Creates the new cluster's fingerprint.</param>
    /// <param name="revisionBump">How far the revision moves ahead. It must pass the lost revisions.</param>
    /// <returns>The new cluster's fingerprint.</returns>
    /// <exception cref="IOException">The disk fails.</exception>
    public async Task<ulong> CompleteAsync(IEntropy entropy, long? revisionBump = null)
    {
        StoreRestart.RequireBump(revisionBump);
        if (revisionBump is { } given)
            ArgumentOutOfRangeException.ThrowIfLessThan(given, StoreBackup.UsualRevisionBump, nameof(revisionBump));
        var names = await _disk.ListAsync();
        await TemporaryFiles.DeleteAsync(_disk, names);
        string[] segments = [.. names.Where(name => SegmentHeader.TryParseName(name, out _))];
        foreach (var segment in segments)
            await CopyAsync(segment);
        var founding = Configuration.RestoredFounding(entropy.NextUInt64());
        await WriteSnapshotAsync(founding, revisionBump);

        // The new log is segment 1. While an old segment follows it, a start refuses, and a salvage finds the snapshot.
        var owner = new StorageIdentity(_options.ClusterId, _options.Replica.Raft.Id);
        var state = new LogSummary(new HardState(First.Term, NodeId.None), First, First.Index);
        (await WriteAheadLog.CreateAsync(_disk, _options.Storage, owner, [(GroupId.First, state)])).Dispose();
        foreach (var old in names.Where(name => SnapshotHeader.TryParseName(name, out _, out _)))
            await _disk.RenameAsync(old, CopyPrefix + old);
        foreach (var old in segments.Where(name => name != SegmentHeader.FileName(1)))
            await _disk.DeleteAsync(old);
        await _disk.FlushDirectoryAsync();
        return founding;
    }

    private static SnapshotId NewestSnapshotIn(IEnumerable<string> names)
    {
        var newest = SnapshotId.None;
        foreach (var name in names)
        {
            if (SnapshotHeader.TryParseName(name, out var group, out var id) && group == GroupId.First
                && id.Index > newest.Index)
                newest = id;
        }

        return newest;
    }

    /// <summary>Verifies a snapshot with all that it builds on, and passes it to a state machine.</summary>
    /// <returns>Its members; none if there is no snapshot.</returns>
    private static async Task<Configuration> ReadSnapshotAsync(IDisk disk, SnapshotId id, KvStateMachine? state)
    {
        if (id == SnapshotId.None)
            return Configuration.Empty;
        var names = await disk.ListAsync();
        using var files = new OpenDisk(disk);
        var newest = await OpenAsync(id.Index);
        for (var file = newest; !file.IsFull; file = file.Base)
            file.Base = await OpenAsync(file.Header.Base);
        var restore = new ReplicaRestore(state?.BeginRestore());
        await new SnapshotChain(newest).RestoreAsync(restore);
        return restore.Configuration;

        async Task<SnapshotFile> OpenAsync(LogIndex index) =>
            await SnapshotFile.OpenAsync(files, GroupId.First, index, names) ?? throw CorruptStorageException.Missing(
                SnapshotHeader.FileName(GroupId.First, new(index, default)), $"snapshot {id} builds on it");
    }

    private async Task LoadAsync(KvStateMachine store)
    {
        await ReadSnapshotAsync(_disk, _snapshot, store);
        StoredState.Apply(_log.Entries, store);
        // A lost entry may have turned authentication on.
        if (StoredUsers.Parse(store.Read(UserRules.Key).GetValueOrDefault().Span) is { } users
            && users.Users.Any(user => user.Name == Access.Root && user.Roles.Contains(Access.Root)))
            StoredUsers.SetEnabled(store, users, isEnabled: !DisablesAuthentication);
    }

    private async Task CopyAsync(string name)
    {
        var bytes = await StorageInspection.ReadAsync(_disk, name);
        var temporary = CopyPrefix + TemporaryFiles.Suffix;
        using (var copy = await _disk.OpenAsync(temporary))
        {
            copy.Write(0, bytes);
            await copy.FlushAsync();
        }

        await _disk.RenameAsync(temporary, CopyPrefix + name);
    }

    private async Task WriteSnapshotAsync(ulong founding, long? revisionBump)
    {
        var self = new Member(_options.Replica.Raft.Id, _options.Address, MemberRole.Voter);
        var store = new KvStateMachine(_options.KeyValue);
        try
        {
            await LoadAsync(store);
            store.BumpRevision(revisionBump);
            using var files = new OpenDisk(_disk);
            using var cut = new ReplicaCut(new Configuration([self], HighestId, founding), store.Cut());
            await new SnapshotStore(files, _options.Storage, new GroupLog(GroupId.First))
                .SaveAsync(First, cut, static () => Task.CompletedTask, isChanges: false, isOptional: false);
        }
        finally
        {
            store.Close();
        }
    }
}
