using RaftKv.Client;
using RaftKv.Scheduling;
using RaftKv.Sharding;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// A sharded store that is larger than any of its nodes. As in the manual, a command gets one address, a new node gets
/// that of one other node, and nobody updates the options of a node.
/// </summary>
internal sealed class GrownStoreProcedures(Site site, ShardProcedures shards)
{
    /// <summary>The number of shards, and of nodes.</summary>
    public const int Size = 5;

    /// <summary>The number of founders, and so of each shard's copies.</summary>
    public const int Copies = 3;

    /// <summary>Three shards leave a node room for writes, four do not, and five exceed its heap's share.</summary>
    private const int ShardBytes = OperatorSettings.GrownHeapBytes * 15 / 100;

    /// <summary>The store's share of the heap, with its overdraft.</summary>
    private const int MostKeysBytes = OperatorSettings.GrownHeapBytes * 70 / 100;

    private const int ValueBytes = 900;

    private List<Machine> Nodes => site.Cluster.Nodes;

    /// <summary>Adds nodes to the founders, and writes more than those could hold.</summary>
    public void Grow()
    {
        while (Nodes.Count < Size)
            shards.Join(site.Spare()!, returns: false);
        site.Settle();
        site.Say("fills the store");
        foreach (var shard in site.Cluster.Stores)
            Fill(shard);
    }

    /// <summary>Asks that two nodes leave. The other three cannot hold the store.</summary>
    public bool Shrink()
    {
        ShardNode[] leaving = [.. site.Pick(Nodes, Size - Copies).Select(node => new ShardNode(node.Id, node.Address))];
        int[] ids = [.. leaving.Select(node => node.Id)];
        var force = site.Often("force");
        site.Say($"asks that the nodes {string.Join(" and ", ids)} leave{(force ? ", with --force" : "")}");
        site.Settle();
        var mayMove = force || site.HasFaults;
        var before = shards.Run("status", administrator => administrator.ReadAsync());
        site.Insist("client shards leave", () =>
        {
            var failure = shards.Ask(clerk => new ShardAdministrator(clerk) { Force = force }.LeaveAsync(ids));
            RequireRoom();
            return failure is KvRejectedException;
        });
        var after = shards.Run("status", administrator => administrator.ReadAsync());
        Promise.Room.Require(
            mayMove || after.Version == before.Version, "`shards leave` moves shards to nodes that lack the room");
        shards.Run("join", administrator => administrator.JoinAsync(leaving));
        return true;
    }

    /// <summary>Takes a copy of each shard away, and makes it again.</summary>
    public bool ChangeCopies()
    {
        foreach (var copies in (int[])[Copies - 1, Copies])
        {
            site.Say($"balances the shards with --copies {copies}");
            var map = shards.Run("balance", administrator => administrator.SpreadAsync(copies));
            Promise.Placement.Require(
                map.Shards.All(nodes => nodes.Count == copies), $"a shard does not have its {copies} copies");
        }

        return true;
    }

    /// <summary>A simulated node cannot run out of memory, so its account stands in for the heap.</summary>
    public void RequireRoom()
    {
        foreach (var node in Nodes)
        {
            var bytes = node.Server?.Node.Memory.BytesOf(MemoryUse.Keys) ?? 0;
            Promise.Room.Require(
                bytes <= MostKeysBytes,
                $"the keys of {node.Address} take {bytes} bytes of its heap of {OperatorSettings.GrownHeapBytes}");
        }
    }

    private void Fill(int shard)
    {
        var tag = ShardProcedures.KeyIn(shard, Size);
        var keys = 0;
        site.Insist($"the writes to shard {shard}", async clerk =>
        {
            while (BytesOf(shard) < ShardBytes)
                await clerk.PutAsync($"{{{tag}}}{keys++}", new string('v', ValueBytes));
        });
    }

    private long BytesOf(int shard) => Nodes.SelectMany(KnownCluster.ServersOf)
        .Where(server => server.Group.Value == shard).Max(server => server.Memory.ShardBytes);
}
