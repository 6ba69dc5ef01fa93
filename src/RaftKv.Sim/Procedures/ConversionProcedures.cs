using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// <c>snapshot convert</c> of a backup that was made under load, and its restore. The new store runs on further
/// machines, which the site's clients do not know.
/// </summary>
internal sealed class ConversionProcedures(Site site, BackupProcedures backups)
{
    private const string Plain = "plain";

    /// <summary>The operator does not wait for the end of longer leases.</summary>
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(3);

    private Machine[]? _machines;

    public bool Convert()
    {
        if (site.Cluster.Shards > 0)
            return false;
        backups.Insist();
        var backup = backups.Saved[^1];
        var expected = new ConvertedStore(LogStep.Replay(backup.Parts[0].Step, site.Sizes));
        var shards = 1 + site.Choose.Choose("shards", 4);
        site.Say($"converts the backup into {shards} shards");
        _machines ??= [.. Enumerable.Range(1, 2).Select(id => site.NewMachine($"converted{id}", id))];
        var desk = _machines[0];
        desk.Directory = site.NewDirectory();
        desk.Files.Write(Plain, backup.Bytes);
        RequireRefusals(desk, expected);
        if (expected.HasClass)
            return true;
        var converted = Convert(desk, shards, expected);
        // The options of other seeds are those of a class or of the etcd API.
        if (site.Clerks is not null)
            Serve(_machines, converted, expected);
        return true;
    }

    private void RequireRefusals(Machine desk, ConvertedStore expected)
    {
        var (dropsUsers, forces) = (site.Often("drops users"), site.Often("forces"));
        var refusal = site.Offline(desk, async platform =>
            (await StoreConversion.OpenAsync(platform.Disk, Plain, new KvOptions(), dropsUsers, forces)).Dispose());
        var hasLocks = expected.LongestLock > TimeSpan.Zero;
        var mustRefuse = expected.HasClass || (expected.HasUsers && !dropsUsers) || (hasLocks && !forces);
        Promise.Refusal.Require(
            refusal is not null == mustRefuse,
            $"`snapshot convert` {(refusal is null ? "accepts a class, users or locks" : $"says: {refusal.Message}")}");
    }

    private byte[] Convert(Machine desk, int shards, ConvertedStore expected)
    {
        const string Name = "sharded";
        site.Insist("snapshot convert", () =>
        {
            var isDone = site.Attempt(desk, 8 + (12 * shards), async platform =>
            {
                using var conversion = await StoreConversion.OpenAsync(
                    platform.Disk, Plain, desk.Options.KeyValue, dropsUsers: true, ignoresLocks: true);
                Promise.Restore.Require(
                    conversion.LongestLock == expected.LongestLock,
                    $"`snapshot convert` says to wait for {conversion.LongestLock}, not {expected.LongestLock}");
                await conversion.WriteAsync(platform.Disk, Name, shards);
            });
            desk.Stop();
            // A file that an interrupted command has left must be whole.
            return isDone || desk.Files.Names.Contains(Name);
        });
        var damage = site.Offline(desk, async platform =>
        {
            var shard = 0;
            await StoreBackup.VerifyAsync(platform.Disk, Name, store => expected.Check(store, ++shard, shards));
            Promise.Backup.Require(shard == shards, $"the converted backup has {shard} of {shards} shards");
        });
        Promise.Backup.Require(damage is null, $"the converted backup is not whole: {damage?.Message}");
        return desk.Files.Read(Name);
    }

    private void Serve(Machine[] nodes, byte[] backup, ConvertedStore expected)
    {
        var founders = new Configuration(nodes.Select(node => node.Member));
        var copies = 1 + site.Choose.Choose("copies", nodes.Length);
        site.InAnyOrder(nodes, node =>
        {
            Site.Upgrade(node);
            node.Directory = site.NewDirectory();
            node.FilesIn(RestoreProcedures.Source).Write(RestoreProcedures.Name, backup);
            node.Run(platform => RestoreProcedures.RunAsync(node, platform, founders, bump: 0, copies));
            node.Serve();
        });
        site.InsistOnNoProblem("the wait until the converted leases end", () =>
        {
            site.World.Sleep(site.ElectionTimeout);
            string? problem = null;
            var failure = site.Ask(
                async clerk => problem = await FindLeasedKeyAsync(clerk, expected), endpoints: [nodes[0].Address]);
            return failure?.Message ?? problem;
        });
        Array.ForEach(nodes, node => node.Stop());
    }

    /// <summary>Requires that a Clerk finds all keys without a lease.</summary>
    private static async Task<string?> FindLeasedKeyAsync(Clerk clerk, ConvertedStore expected)
    {
        foreach (var item in expected.Items.Where(item => expected.LifeOf(item) <= _longestWait))
        {
            if (await clerk.GetAsync(item.Key) is not null)
                return $"the leased key {item.Key.Quoted()} is still there";
        }

        foreach (var item in expected.Items.Where(item => item.Lease == 0))
        {
            Promise.Restore.Require(
                await clerk.GetAsync(item.Key) is { } value && value.Span.SequenceEqual(item.Value.Span),
                $"the converted store lacks the value of {item.Key.Quoted()}");
        }

        return null;
    }
}
