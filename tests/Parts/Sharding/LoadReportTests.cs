using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Sharding;

public sealed class LoadReportTests
{
    /// <summary>The controller stores these bytes, so every later release must read them.</summary>
    [Fact]
    public void Stored_limits_keep_their_format()
    {
        var stored = Convert.FromHexString("1A06080510641832");

        Assert.Equal(new NodeLimits(5, 100, 50), Assert.Single(LoadReport.Decode(stored)!.Limits));
        Assert.Equal(stored, new LoadReport([new NodeLimits(5, 100, 50)], []).Encode());
    }

    [Property]
    public void Any_bytes_are_refused_or_can_be_learned(byte[] bytes)
    {
        var loads = new ShardLoads();
        if (LoadReport.Decode(bytes) is { } report)
            LoadReports.Learn(report, loads);
        Assert.All(loads.Nodes, node => Assert.InRange(node.Id, 1, 999));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1_000, 1)]
    [InlineData(1, -1)]
    public void A_report_with_an_impossible_id_is_refused(int shard, int node) =>
        Assert.Null(LoadReport.Decode(new LoadReport([], [Replica(shard, applied: 1, bytes: 0, node)]).Encode()));

    [Fact]
    public void A_lagging_replica_and_hearsay_replace_nothing()
    {
        var loads = new ShardLoads();
        var hearsay = new NodeLimits(2, 50, 0, IsFirstHand: true);

        LoadReports.Learn(new LoadReport([new(2, 100, 0)], [Replica(1, applied: 9, bytes: 30, 2)]) { Node = 2 }, loads);
        LoadReports.Learn(new LoadReport([hearsay], [Replica(1, applied: 8, bytes: 90, 2)]) { Node = 3 }, loads);

        Assert.Equal(70, loads.Shard(1).Free(holdsTwoStates: false).QuotaBytes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restarted_node_prefers_a_raised_quota_that_a_peer_has_heard_to_the_stored_one(bool readsStoreFirst)
    {
        var stored = LoadReports.CreateStored(HavingHeard(node: 2, quotaBytes: 100));
        var relayed = LoadReports.Create(HavingHeard(node: 2, quotaBytes: 900), []) with { Node = 3 };
        var loads = new ShardLoads();

        foreach (var report in readsStoreFirst ? new[] { stored, relayed } : [relayed, stored])
            LoadReports.Learn(LoadReport.Decode(report.Encode())!, loads);

        Assert.Equal(900, loads.Node(2).Room?.QuotaBytes);
    }

    private static ShardLoads HavingHeard(int node, long quotaBytes)
    {
        var loads = new ShardLoads();
        LoadReports.Learn(new LoadReport([new(node, quotaBytes, 0)], []) { Node = node }, loads);
        return loads;
    }

    private static ShardLoad Replica(int shard, long applied, long bytes, int node) =>
        new(shard, new LogIndex(applied), bytes, 0, 0, 0, [node]);
}
