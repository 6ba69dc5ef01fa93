using RaftKv.Consensus;
using RaftKv.Etcd.Users;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Clients.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;

namespace RaftKv.Sim.Procedures;

/// <summary><c>recover</c>, after a lone member has lost a sector of its log.</summary>
internal sealed class SalvageProcedures(Site site, BackupProcedures backups)
{
    private const int SectorBytes = 512;

    public bool Salvage()
    {
        var old = site.Cluster;
        if (old.Nodes is not [var node])
            return false;
        site.Settle();
        if (node.Server?.Replica.Raft is not { Configuration.Members.Count: 1 } raft)
            return false;
        var etcd = site.Clients as EtcdWorkload;
        var judged = etcd is null ? null : Succession.EndHistory(etcd, backups);
        // A fault may have restarted the node meanwhile.
        raft = node.Server?.Replica.Raft ?? raft;
        var (aloneSince, snapshot) = (raft.ConfigurationIndex, raft.Snapshot);
        Succession.StopAll(site, backups);
        var intact = node.Directory;
        if (SectorsOf(node.Files, snapshot.Term) is not [_, ..] sectors)
            return GoOn(node, intact);
        var lost = site.Pick(sectors);
        site.Say($"finds zeros at offset {lost.Offset} of {lost.File} on {node.Address}, and recovers it");
        node.Directory = site.NewDirectory();
        node.FilesIn(intact).CopyTo(node.Files);
        var damaged = node.Files.Read(lost.File);
        damaged.AsSpan(lost.Offset, SectorBytes).Clear();
        node.Files.Write(lost.File, damaged);

        var whole = LogIndex.Max(lost.WholeBefore, snapshot.Index);
        StoreSalvage? found = null;
        var hasAuthentication = false;
        var failure = site.Offline(node, async platform =>
        {
            found = await StoreSalvage.OpenAsync(node.Options, platform.Disk);
            hasAuthentication = found is not null && (await found.ReadKeptAsync(RestoredUsers.Of)).Enabled;
        });
        Promise.Repair.Require(
            failure is null && (found is null ? aloneSince > whole : found.Kept.LastIndex >= whole),
            $"{node.Address} is whole up to entry {whole}, but `recover` keeps "
            + $"{(found is null ? "nothing" : found.Kept.LastIndex)}. {failure?.Message}");
        if (found is null)
            return GoOn(node, intact);
        var step = old.Groups[0].StepAt(found.Kept.LastIndex, found.Kept.LastTerm);
        var users = RestoredUsers.Of(LogStep.Replay(step, site.Sizes));
        // A lost entry may have turned authentication on.
        var hasRoot = users.Users.Any(
            user => user.Name == Server.Access.Root && user.Roles.Contains(Server.Access.Root));
        Promise.Restore.Require(
            hasAuthentication == (users.Enabled || hasRoot),
            $"`recover` wrongly says that authentication will be {(hasAuthentication ? "on" : "off")}");
        // The Clerks create their users only once, so the operator heeds the warning.
        // And the oracle knows no change of the users outside the log.
        if ((site.Clerks?.Store.Users is not null && !hasAuthentication) || hasAuthentication != users.Enabled)
            return GoOn(node, intact);
        site.Insist("recover", () => site.Attempt(node, 40, platform => CompleteAsync(node, platform)));
        Promise.Repair.Require(
            node.Files.Names.Except(node.Files.DataNames).Any(name => node.Files.Read(name).SequenceEqual(damaged)),
            $"`recover` leaves no copy of {lost.File} on {node.Address}");
        if (judged is not null)
            etcd!.BeginHistory(judged, ReplayedLog.UpTo(step, site.Sizes), bump: null);
        Begin(step, node, found);
        return true;
    }

    /// <summary>An interrupted attempt may have made the new cluster. Then the data is no longer damaged.</summary>
    private static async Task CompleteAsync(Machine node, NodePlatform platform)
    {
        try
        {
            (await StoreRecovery.OpenAsync(node.Options, shards: 0, platform.Disk)).Dispose();
        }
        catch (CorruptStorageException)
        {
            var salvage = await StoreSalvage.OpenAsync(node.Options, platform.Disk)
                ?? throw Promise.WholeOrNothing.Broken($"`recover` cannot run again on {node.Address}");
            await salvage.CompleteAsync(platform.Entropy);
        }
    }

    /// <summary>The sectors that have the end of a batch, and a whole batch behind them.</summary>
    private static List<Sector> SectorsOf(DataFiles files, Term ofSnapshot)
    {
        var sectors = new List<Sector>();
        var whole = LogIndex.Zero;
        foreach (var name in files.Names)
        {
            if (!SegmentHeader.TryParseName(name, out var sequence))
                continue;
            var bytes = files.Read(name);
            var owner = SegmentHeader.OwnerOf(bytes, name);
            var header = SegmentHeader.Decode(bytes, name, sequence, owner, out var checksum);
            // Damage in the last batch looks like a torn write, which a start drops.
            var last = DataFiles.LastBatchIn(name, bytes).Start;
            foreach (var batch in StoredBatch.ReadAll(bytes, header, checksum))
            {
                var end = (int)batch.Header.End;
                var offset = (end - 1) / SectorBytes * SectorBytes;
                var isFirstInSector = sectors is not [.., var before] || (before.File, before.Offset) != (name, offset);
                if (isFirstInSector && offset + SectorBytes <= last)
                    sectors.Add(new Sector(name, offset, whole));
                whole = LastIndexAfter(batch, whole, ofSnapshot);
            }
        }

        return sectors;
    }

    /// <summary>The snapshot covers or replaces the entries of earlier terms.</summary>
    private static LogIndex LastIndexAfter(StoredBatch batch, LogIndex last, Term ofSnapshot)
    {
        var records = batch.Records.Span;
        while (RecordCodec.TryDecode(ref records, out _, out var write))
        {
            if (write.Entries.Span is [.., var entry] && entry.Term >= ofSnapshot)
                last = entry.Index;
        }

        return last;
    }

    private bool GoOn(Machine node, string intact)
    {
        node.Directory = intact;
        site.Retired.RemoveAll(retired => retired.Cluster == site.Cluster && retired.Directory == intact);
        site.Serve(node);
        return true;
    }

    private void Begin(LogStep? step, Machine node, StoreSalvage found)
    {
        var cluster = site.ReplaceCluster(shards: 0, keepsRevisions: true);
        cluster.Groups[0].FirstState = new FirstState(step, site.Sizes, bump: null, found.HighestId);
        cluster.Nodes.Add(node);
        site.Serve(node);
        site.Situations.Reach(Situation.LoneMemberSalvaged);
    }

    /// <param name="File">The segment.</param>
    /// <param name="Offset">The place of the sector.</param>
    /// <param name="WholeBefore">The last entry in the batches that end before the sector.</param>
    private sealed record Sector(string File, int Offset, LogIndex WholeBefore);
}
