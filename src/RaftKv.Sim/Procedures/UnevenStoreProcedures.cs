using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A grown store in which a few tags grow until they are refused. Each limit is checked from both sides: no node is
/// overfilled, and nothing is refused while all nodes of the shard have room. The operator never forces a command.
/// </summary>
internal sealed class UnevenStoreProcedures(Site site, ShardProcedures shards)
{
    /// <summary>The number of shards.</summary>
    public const int Shards = 6;

    /// <summary>A quota that is reached before the heap is full.</summary>
    public const int QuotaBytes = OperatorSettings.GrownHeapBytes * 40 / 100;

    /// <summary>
    /// The size of a block of the history, and of the changes that an idle shard may keep for its next snapshot. In
    /// this small heap, the defaults of 64 KiB would take the memory of the keys, which happens on no real node.
    /// </summary>
    public const int HistoryBlockBytes = 1024;

    /// <summary>The manual's part of the heap for keys and short values.</summary>
    private const int KeysBytes = OperatorSettings.GrownHeapBytes * 55 / 100;

    /// <summary>One write of each node, and the sessions, which open in a full store, too.</summary>
    private const int MarginBytes = OperatorSettings.GrownHeapBytes * 5 / 100;

    /// <summary>Leaders that are cut off from each other may each fill the same node. So they get few writes.</summary>
    private const int WritesUnderFaults = 12;

    private const int ValueBytes = 900;

    private int _keys;
    private long _excusedBytes;

    private List<Machine> Nodes => site.Cluster.Nodes;

    private long Quota => site.Configuration.Storage.Limits.MaxStoreBytes;

    private long LimitBytes => Quota > 0 ? Quota : KeysBytes;

    /// <summary>Adds nodes to the founders, and fills some of them.</summary>
    public void Grow()
    {
        while (Nodes.Count < GrownStoreProcedures.Size)
            shards.Join(site.Spare()!, returns: false);
        Fill();
    }

    /// <summary>Lets a few tags grow at the same time, until each is refused.</summary>
    public bool Fill()
    {
        site.Settle();
        AwaitReports();
        FillTags();
        RequireRoom();
        return true;
    }

    /// <summary>Empties the store, and fills it again while a node is down. The others may never have met it.</summary>
    public bool FillWithoutNode()
    {
        site.Stabilize();
        site.Say("deletes the keys of all tags");
        foreach (var shard in site.Cluster.Stores)
            site.Insist($"the deletion in shard {shard}", clerk => DeleteAsync(clerk, TagOf(shard)));

        site.Settle();
        AwaitReports();
        var absent = site.Pick(Nodes);
        Machine[] restarted = site.Often("power cut") ? [.. Nodes.Where(node => node != absent)] : [];
        site.Say($"finds that {absent.Address} is down, and that {restarted.Length} nodes have restarted");
        site.InAnyOrder(restarted.Append(absent), node => node.Stop());
        site.InAnyOrder(restarted, node => site.Serve(node));
        site.Insist("the wait for the map", () => restarted.All(node => node.Shards?.Map is not null));
        site.Insist("the wait for the controller", () => site.Cluster.LeaderOf(0) is not null);
        AwaitReports();
        FillTags();
        site.Serve(absent);
        site.Settle();
        return true;
    }

    /// <summary>Adds an empty node, which must take load from the others. The refused tags then grow again.</summary>
    public bool Join()
    {
        if (Nodes.Count > GrownStoreProcedures.Size)
            return false;
        site.Settle();
        var mustRelieve = !site.HasFaults
            && Nodes.Exists(node => ShardsOn(node.Id).Count(shard => BytesOf(shard) > LimitBytes / 4) > 1);
        var joiner = site.Spare()!;
        shards.Join(joiner, returns: false);
        site.Settle();
        var taken = ShardsOn(joiner.Id).Sum(BytesOf);
        Promise.Placement.Require(
            !mustRelieve || taken > LimitBytes / 10,
            $"{joiner.Address} takes only {taken} bytes, although a node has two large shards");
        return Fill();
    }

    /// <summary>A simulated node cannot run out of memory, so its account stands in for the heap.</summary>
    public void RequireRoom()
    {
        var margin = MarginBytes + _excusedBytes;
        foreach (var node in Nodes)
        {
            var keysBytes = node.Server?.Node.Memory.BytesOf(MemoryUse.Keys) ?? 0;
            Promise.Room.Require(
                keysBytes <= KeysBytes + margin,
                $"the keys of {node.Address} take {keysBytes} bytes of its heap of {OperatorSettings.GrownHeapBytes}");
            var storeBytes = ShardsOn(node.Id).Sum(shard => OracleOf(shard).Present.Bytes);
            Promise.Room.Require(
                Quota == 0 || storeBytes <= Quota + margin,
                $"the shards of {node.Address} take {storeBytes} bytes, and its quota is {Quota}");
        }
    }

    private static string TagOf(int shard) => $"{{{ShardProcedures.KeyIn(shard, Shards)}}}";

    /// <summary>
    /// Deletes one key in a second step. No compaction frees the newest revision, and unlike <c>serve</c>, these
    /// nodes cannot move its values to the disk.
    /// </summary>
    private static async Task DeleteAsync(Clerk clerk, string tag)
    {
        var keys = new KvScan { Prefix = tag };
        var page = (await clerk.ExecuteAsync(KvRequest.Scan(keys with { Limit = 1 }))).Page!;
        if (page.Next is { } second)
            await clerk.ExecuteAsync(KvRequest.DeleteRange(keys with { From = second }));
        await clerk.ExecuteAsync(KvRequest.DeleteRange(keys));
    }

    /// <summary>The manual allows a few seconds until a deletion or a move counts on all nodes.</summary>
    private void AwaitReports() => site.World.Sleep(site.ElectionTimeout * 4);

    private void FillTags()
    {
        var large = site.Pick(site.Cluster.Stores, Swarm.Pick(site.Choose, "large tags", 2, 3, 5));
        site.Say($"fills the shards {string.Join(", ", large)}");
        var hasFaults = site.HasFaults;
        var writesLeft = hasFaults ? WritesUnderFaults : int.MaxValue;
        if (hasFaults)
            _excusedBytes = WritesUnderFaults * ValueBytes * 3 / 2;
        string? needless = null;
        site.Insist("the writes to the large tags", async clerk =>
        {
            Task[] writers = [.. large.Select(shard => WriteAsync(clerk, shard))];
            foreach (var writer in writers)
                await writer;
        });
        // Under faults, a leader may have missed a deletion or a move.
        Promise.Growth.Require(hasFaults || needless is null, $"{needless}");

        async Task WriteAsync(Clerk clerk, int shard)
        {
            try
            {
                while (writesLeft-- > 0)
                    await clerk.PutAsync($"{TagOf(shard)}{_keys++}", new string('v', ValueBytes));
            }
            catch (KvRejectedException refused) when (refused.Refusal?.Reason == KvReason.StoreFull)
            {
                var fullest = NodesOf(shard).Max(node => ShardsOn(node).Sum(BytesOf));
                if (fullest < LimitBytes - MarginBytes)
                    needless = $"the fullest node of shard {shard} has {fullest} of {LimitBytes} bytes, but: "
                        + refused.Message;
            }
        }
    }

    private StoreOracle OracleOf(int shard) => site.Clerks!.Store.Oracles[shard - 1];

    /// <summary>The most that a shard counts against either limit.</summary>
    private long BytesOf(int shard) => OracleOf(shard).Present.Bytes + OracleOf(shard).Sessions.MostBytes;

    private IEnumerable<int> ShardsOn(int node) => site.Cluster.Stores.Where(shard => NodesOf(shard).Contains(node));

    private IEnumerable<int> NodesOf(int shard) =>
        site.Cluster.Groups[shard].Members?.Members.Select(member => ReplicaId.NodeOf(member.Id).Value) ?? [];
}
