using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Maintenance;

/// <summary>
/// Backups of a key-value store, with or without shards, in one file. A backup contains every write that was
/// acknowledged before it began. The shards are read one after the other, so each shows a moment of its own.
/// </summary>
internal static class StoreBackup
{
    /// <summary>
    /// How far the revision moves where the clock does not decide, as in a controller. A store needs more than 100 days
    /// for so many revisions at 100,000 writes per second.
    /// </summary>
    public const long UsualRevisionBump = ClockRevision.Step;

    /// <summary>The largest revision bump.</summary>
    public const long MaxRevisionBump = 1_000 * UsualRevisionBump;

    /// <summary>Backs up a running store. The file gets its name when it is complete and durable.</summary>
    /// <param name="clerk">A Clerk of the store. If it has another group than the first, only that is saved.</param>
    /// <param name="disk">The directory of the file.</param>
    /// <param name="name">The name of the file.</param>
    /// <param name="skipped">Called with a server that gives no backup, before the next one is asked.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="ClerkException">
    /// No server of a group gives a backup, or the Clerk's endpoints belong to different clusters.
    /// </exception>
    /// <exception cref="IOException">The disk fails.</exception>
    public static async Task<IReadOnlyList<SavedPart>> SaveAsync(
        Clerk clerk, IDisk disk, string name, Action<string, ClerkException>? skipped = null,
        CancellationToken cancellationToken = default)
    {
        var endpoints = await AskEndpointsAsync();
        try
        {
            return await SaveFromAsync(endpoints, clerk, disk, name, skipped, cancellationToken);
        }
        catch (ClerkUnavailableException) when (endpoints.Exists(answer => answer.Status is null))
        {
            // A member with the last copy may have been too slow for the first question.
            var again = await AskEndpointsAsync();
            if (again.Count(LastCopy.HasLostFiles) <= endpoints.Count(LastCopy.HasLostFiles))
                throw;
            return await SaveFromAsync(again, clerk, disk, name, skipped, cancellationToken);
        }

        Task<List<ServerAnswer>> AskEndpointsAsync() =>
            EndpointCluster.AskAsync(clerk, GroupId.First, clerk.Endpoints, cancellationToken);
    }

    private static async Task<IReadOnlyList<SavedPart>> SaveFromAsync(
        List<ServerAnswer> endpoints, Clerk clerk, IDisk disk, string name, Action<string, ClerkException>? skipped,
        CancellationToken cancellationToken)
    {
        // The address of a member may have gone to another cluster of the same name.
        var life = EndpointCluster.LifeOf(endpoints);
        await using var ours = clerk.Within(life.Founding, life.Incarnation);
        var asked = endpoints.Select(answer => answer.Address).ToHashSet();
        var silent = SilentOf(endpoints).ToHashSet();
        var mayHaveShards = ours.Group == GroupId.First
            && !endpoints.Exists(answer => answer.Status is { HasOwnStateMachine: true });
        if (!mayHaveShards || await ReadMapAsync(ours, cancellationToken) is not { } map)
            return [await SaveGroupAsync(ours, name)];
        var parts = new List<SavedPart>();
        await BackupWriter.WriteShardsAsync(disk, name, map.Version, map.Shards.Count, async (shard, file) =>
        {
            await using var ofShard = ShardFinder.ClerkOf(ours, map, shard);
            var part = await SaveGroupAsync(ofShard, file);
            parts.Add(part with { Shard = shard });
        });
        return parts;

        // Reads from a follower if one answers, so that the leader has no extra work. A server that tells no status, or
        // has failed for another shard, comes last, because each attempt costs a whole timeout.
        async Task<SavedPart> SaveGroupAsync(Clerk group, string file)
        {
            if (endpoints.Exists(LastCopy.HasLostFiles)
                && await LastCopy.FindAsync(group, cancellationToken) is { } last)
                return await SaveLastCopyAsync(group, last, file);
            var (members, leader) = await group.GetMembersAsync(cancellationToken);
            await FindSilentAsync(group, members);
            string[] servers =
            [
                .. members.Members.OrderBy(member => (silent.Contains(member.Address), member.Id == leader))
                    .Select(member => member.Address),
            ];
            var founding = life.Founding == 0 ? members.Founding : life.Founding;
            await using var reader = group.Within(founding, life.Incarnation, servers);
            for (var i = 0; ; i++)
            {
                try
                {
                    var (snapshot, bytes) = await ClusterBackup.SaveAsync(
                        reader.ReadSnapshotAsync(servers[i], cancellationToken), group.Group, disk, file,
                        () => FindOriginAsync(life with { Founding = founding }, reader, servers[i]));
                    return new SavedPart(0, snapshot, bytes, servers[i]);
                }
                catch (ClerkException failure) when (i < servers.Length - 1 && failure is not KvRejectedException)
                {
                    silent.Add(servers[i]);
                    skipped?.Invoke(servers[i], failure);
                }
                catch (ClerkRefusedException refusal)
                {
                    var message = $"{servers[i]} gives no backup. {refusal.Message}";
                    throw new ClerkRefusedException(message) { AcceptsClient = true };
                }
            }
        }

        async Task FindSilentAsync(Clerk group, Configuration members)
        {
            string[] others = [.. members.Members.Select(member => member.Address).Except(asked)];
            if (others.Length == 0)
                return;
            asked.UnionWith(others);
            silent.UnionWith(SilentOf(await EndpointCluster.AskAsync(group, group.Group, others, cancellationToken)));
        }

        async Task<SavedPart> SaveLastCopyAsync(Clerk group, LastCopy last, string file)
        {
            await using var reader = group.Within(life.Founding, life.Incarnation, [last.Server]);
            var pieces = reader.Administration.ReadPiecesAsync(
                last.Server, isBackup: true, cancellationToken, atLeast: last.End);
            var (snapshot, bytes) = await ClusterBackup.SaveAsync(
                pieces, group.Group, disk, file, () => Task.FromResult(life.Origin));
            return new SavedPart(0, snapshot, bytes, last.Server) { IsLastCopy = true };
        }
    }

    /// <summary>Reads every byte of a backup, and describes its content.</summary>
    /// <param name="disk">The directory of the file.</param>
    /// <param name="name">The name of the file.</param>
    /// <param name="inspect">Looks at the content of each part.</param>
    /// <param name="options">Settings for that content; <see langword="null"/>: all of it is in memory.</param>
    /// <exception cref="IOException">The file cannot be read or is damaged.</exception>
    public static async Task<IReadOnlyList<VerifiedPart>> VerifyAsync(
        IDisk disk, string name, Action<KvStateMachine>? inspect = null, KvOptions? options = null)
    {
        using var backup = await BackupFile.OpenAsync(disk, name);
        return await VerifyAsync(backup, inspect, options);
    }

    private static async Task<IReadOnlyList<VerifiedPart>> VerifyAsync(
        BackupFile backup, Action<KvStateMachine>? inspect, KvOptions? options)
    {
        var parts = new List<VerifiedPart>();
        foreach (var (shard, file) in backup.Parts)
        {
            var store = new KvStateMachine(options ?? new KvOptions());
            try
            {
                var members = await ClusterBackup.ReadAsync(file, store);
                inspect?.Invoke(store);
                parts.Add(new(
                    shard, file.Id, file.StreamBytes, members, store.KeyCount, store.Revision, store.StateHash,
                    StoreSize.Of(store)));
            }
            finally
            {
                store.Close();
            }
        }

        return parts;
    }

    /// <summary>
    /// Founds a new cluster with the content of a backup. Call this once on each of the first members, with the same
    /// backup, members, bump and placement. Members of the old cluster and of the new one refuse each other. If the
    /// call fails, the disk has nothing with which a node would start.
    /// </summary>
    /// <param name="source">The directory of the backup.</param>
    /// <param name="name">The backup's file name.</param>
    /// <param name="options">The member's options.</param>
    /// <param name="founders">The first members.</param>
    /// <param name="disk">The member's empty disk.</param>
    /// <param name="revisionBump">
    /// How far the revision moves ahead; <see langword="null"/>: to the <see cref="ClockRevision"/>. The history before
    /// it counts as compacted. 0 keeps both; then revisions and fencing tokens that clients have seen since the backup
    /// occur again.
    /// </param>
    /// <param name="edit">Changes the content of each part. Members with and without it refuse each other.</param>
    /// <param name="placement">The nodes of each shard; <see langword="null"/>: it keeps its number of copies.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="IOException">A disk fails, the disk has data, or the backup is damaged.</exception>
    public static async Task RestoreAsync(
        IDisk source, string name, KvServerOptions options, Configuration founders, IDisk disk,
        long? revisionBump = null, Action<KvStateMachine>? edit = null,
        RestorePlacement? placement = null)
    {
        StoreRestart.RequireBump(revisionBump);
        using var backup = await BackupFile.OpenAsync(source, name);
        if (backup.Shards > 0 && founders.HighestId.Value >= ReplicaId.Limit)
            throw new ArgumentException(
                $"The backup has shards, so the ids of nodes must be below {ReplicaId.Limit}, unlike "
                + $"{founders.HighestId.Value}.");
        if (backup.Shards > 0)
            placement ??= new RestorePlacement(await VerifyAsync(backup, inspect: null, options.KeyValue), founders);
        var controllerBump = StoreRestart.ControllerBump(backup.MapVersion, revisionBump);
        // Without a map, the first leader gives all shards to all nodes.
        var map = placement is { IsEverywhere: false } ? placement.ToMap(controllerBump + 1).Encode() : null;
        var founding = ClusterBackup.FoundingOf(
            founders, backup.Parts.Select(part => part.Snapshot), revisionBump, isEdited: edit is not null, map);
        var owner = new StorageIdentity(options.ClusterId, options.Replica.Raft.Id);
        await NewStorage.CreateAsync(disk, options.Storage, owner, backup.Shards, async storage =>
        {
            if (backup.Shards > 0)
                await BeginAsync(0, default, default, controllerBump, AddMapAsync);
            foreach (var (shard, file) in backup.Parts.Where(part => Has(owner.Node, part.Shard)))
            {
                var old = await ReplicaRestore.ReadConfigurationAsync(file);
                await BeginAsync(shard, file.Id, old.HighestId, revisionBump, async store =>
                {
                    await ClusterBackup.ReadAsync(file, store);
                    edit?.Invoke(store);
                });
            }

            await storage.FlushAsync();
            // Only the restore knows that this snapshot is the cluster's first, and not one that a node took later.
            if (backup.Shards == 0)
                await new IncarnationFile(founding, Incarnation: 0, backup.Parts.Single().Snapshot.Id.Index.Next)
                    .WriteAsync(disk);

            async Task BeginAsync(
                int group, SnapshotId old, NodeId highest, long? bump, Func<KvStateMachine, Task> load) =>
                await StoreRestart.BeginAsync(
                    (await storage.OpenGroupAsync(new GroupId(group), FirstStart.Joins)).Persister,
                    new SnapshotId(old.Index.Next, old.Term.Next),
                    new Configuration(founders.Members.Where(member => Has(member.Id, group)), highest, founding),
                    options.KeyValue, bump, load);
        });

        bool Has(NodeId node, int group) => group == 0 || placement!.Has(node, group);

        Task AddMapAsync(KvStateMachine controller)
        {
            if (map is not null)
                new KvRevisionLoader(controller.State, oldestRevision: 1).AddUnchanged(ShardMap.Key, map);
            return Task.CompletedTask;
        }
    }

    private static IEnumerable<string> SilentOf(List<ServerAnswer> answers) =>
        answers.Where(answer => answer.Status is null).Select(answer => answer.Address);

    /// <summary>The endpoints may not have known the incarnation yet. The server that sent the backup does.</summary>
    private static async Task<uint> FindOriginAsync(ClusterLife life, Clerk reader, string server)
    {
        if (life.Incarnation != 0)
            return life.Origin;
        var answer = await ServerAnswer.AskAsync(reader, server);
        return answer.Status is { } status ? (life with { Incarnation = status.Incarnation }).Origin : 0;
    }

    private static async Task<ShardMap?> ReadMapAsync(Clerk clerk, CancellationToken cancellationToken)
    {
        try
        {
            return await clerk.GetShardMapAsync();
        }
        catch (KvRejectedException)
        {
            // The user has asked for a backup, not for this key. So the cluster shall refuse and log the backup.
            await clerk.Administration.AdministerAsync(new SnapshotRequest(SnapshotId.None, 0), cancellationToken);
            throw;
        }
    }
}
