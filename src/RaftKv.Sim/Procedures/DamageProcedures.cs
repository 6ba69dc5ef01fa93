using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Storage;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A file of a stopped node is damaged or lost. With a majority of other nodes and no shards, the node repairs itself.
/// Otherwise it refuses to start, and the operator puts the intact files back.
/// </summary>
internal sealed class DamageProcedures(Site site)
{
    public bool Damage()
    {
        var cluster = site.Cluster;
        var canRepair = cluster is { Shards: 0, Nodes.Count: >= 3 };
        // A node with one other member would wait for ever for a majority.
        if (!canRepair && (cluster is { Shards: 0, Nodes.Count: 2 } || site.Often("other act")))
            return false;
        site.Settle();
        var node = site.Pick(cluster.Nodes);
        node.Stop();
        var intact = node.FilesIn(site.NewDirectory());
        node.Files.CopyTo(intact);
        var file = site.Pick(node.Files.DataNames);
        var whenIntact = Inspect(node, file);
        var hasWrongBytes = Harm(node, file);
        // For a snapshot, the command prints an error of the disk in place of the damage.
        var mayMeetError = site.HasFaults && site.Configuration.Faults.DiskErrorEvery > TimeSpan.Zero;
        var description = Inspect(node, file);
        var isShown = !hasWrongBytes || mayMeetError || description != whenIntact;
        var replica = cluster.Groups[0].ReplicasOf(node.Id).SingleOrDefault();
        site.Hesitate();
        Site.Assign(node, cluster);
        var endFault = site.CommandFaults.Prepare(node, 30);
        var refusal = node.TryServe(cluster.Shards, joins: false, cluster.Nodes);
        endFault();
        Promise.Repair.Require(
            isShown || (refusal is null && replica is not { IsRepaired: true }),
            $"`inspect` does not show the damage in {file} on {node.Address}: {description}");
        if (refusal is null)
            return true;
        Promise.Repair.Require(!canRepair, $"{node.Address} does not repair itself: {refusal.Message}");
        // The other shards may have run before the refusal. An old copy of the log would lose their promises.
        if (cluster.Shards > 0 && SnapshotHeader.TryParseName(file, out _, out _))
            node.Files.Write(file, intact.Read(file));
        else
            intact.CopyTo(node.Files);
        replica?.IsRepaired = false;
        site.Serve(node);
        return true;
    }

    /// <summary>Flips a bit near the end of the log. The rest still names the cluster.</summary>
    public void HarmEnd(Machine node)
    {
        var file = node.Files.Names.Last(name => SegmentHeader.TryParseName(name, out _));
        var bytes = node.Files.Read(file);
        Flip(node, file, bytes, bytes.AsSpan().LastIndexOfAnyExcept((byte)0));
    }

    /// <returns>Whether the file has wrong bytes now.</returns>
    private bool Harm(Machine node, string file)
    {
        if (site.Configuration.MisplacesWrites && site.Choose.Choose("misplaced write", 3) > 0
            && MisplacedWrite.Strike(node.Files, file, site.Choose) is { } damage)
        {
            Announce(node, damage);
            return true;
        }

        var bytes = node.Files.Read(file);
        var used = bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        var kind = site.Choose.Choose("damage", 6);
        if (kind == 0 && node.Files.DataNames.Length > 1)
        {
            Announce(node, $"{file} is lost");
            node.Files.Delete(file);
            return false;
        }

        var place = site.Choose.Choose("place", kind == 1 ? Math.Min(100, used) : used);
        if (kind == 2)
        {
            Announce(node, $"{file} ends after {place} bytes");
            node.Files.Write(file, bytes[..place]);
            return false;
        }

        Flip(node, file, bytes, place);
        return true;
    }

    private void Flip(Machine node, string file, byte[] bytes, int place)
    {
        Announce(node, $"a bit at offset {place} of {file} has flipped");
        bytes[place] ^= (byte)(1 << site.Choose.Choose("bit", 8));
        node.Files.Write(file, bytes);
    }

    private void Announce(Machine node, string damage)
    {
        site.Say($"starts {node.Address} again, but {damage}");
        site.Cluster.NoteDamage(node);
    }

    /// <summary>The lines of <c>inspect</c> about a file.</summary>
    private string Inspect(Machine node, string file)
    {
        var lines = new List<string>();
        site.Offline(
            node, async platform => lines = await StorageInspection.DescribeAsync(platform.Disk).ToListAsync());
        return string.Join(" ", lines.SkipWhile(line => !line.StartsWith(file, StringComparison.Ordinal))
            .TakeWhile((line, number) => number == 0 || line.StartsWith(' ')));
    }
}
