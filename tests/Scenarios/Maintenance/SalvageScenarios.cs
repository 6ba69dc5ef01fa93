using RaftKv.Maintenance;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A sector of the log reads as zeros. Each member takes a snapshot after 20 entries.</summary>
public sealed class SalvageScenarios
{
    private static readonly string _padding = new('x', 1200);

    [Theory]
    [InlineData(10, 5, 5)]
    [InlineData(30, 25, 25)]
    [InlineData(30, 5, 30)]
    public void A_lone_member_keeps_what_is_whole(int written, int damaged, int kept) => Run(lab =>
    {
        var nodes = lab.Found(1);
        var revision = Write(lab, nodes, written);
        LoseSectorOf(nodes[0], damaged);
        Assert.Contains("raftkv recover", nodes[0].TryServe()?.Message);

        var salvage = Salvage(nodes[0])!;

        nodes[0].Serve();
        lab.Ask(nodes, async clerk =>
        {
            Assert.Equal(kept, (await clerk.ScanAsync("key")).Items.Count);
            Assert.True(await clerk.PutAsync("later", "") > revision);
        });
        Assert.Equal(kept < written, salvage.Loss.Contains("at least", StringComparison.Ordinal));
        Assert.Contains(salvage.CopyPrefix + SegmentHeader.FileName(1), nodes[0].Files.Names);
    });

    [Fact]
    public void A_member_with_other_voters_is_not_salvaged() => Run(lab =>
    {
        var nodes = lab.Found(3);
        Write(lab, nodes, 10);
        LoseSectorOf(nodes[0], 5);

        Assert.Null(Salvage(nodes[0]));
    });

    [Fact]
    public void A_member_without_its_snapshot_is_not_salvaged() => Run(lab =>
    {
        var nodes = lab.Found(1);
        Write(lab, nodes, 30);
        LoseSectorOf(nodes[0], 25);
        nodes[0].Files.Delete(nodes[0].Files.Names.Single(name => SnapshotHeader.TryParseName(name, out _, out _)));

        Assert.Null(Salvage(nodes[0]));
    });

    private static long Write(OperatorLab lab, Machine[] nodes, int keys)
    {
        long revision = 0;
        lab.Ask(nodes, async clerk =>
        {
            for (var key = 0; key < keys; key++)
                revision = await clerk.PutAsync($"key{key:00}", _padding);
        });
        lab.Sleep(1_000);
        return revision;
    }

    /// <summary>Clears a sector inside the value of a key.</summary>
    private static void LoseSectorOf(Machine node, int key)
    {
        node.Stop();
        var log = node.Files.Read(SegmentHeader.FileName(1));
        var place = log.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes($"key{key:00}"));
        log.AsSpan(((place / 512) + 1) * 512, 512).Clear();
        node.Files.Write(SegmentHeader.FileName(1), log);
    }

    private static StoreSalvage? Salvage(Machine node)
    {
        StoreSalvage? salvage = null;
        node.Run(async platform =>
        {
            salvage = await StoreSalvage.OpenAsync(node.Options, platform.Disk);
            if (salvage is not null)
                await salvage.CompleteAsync(platform.Entropy);
        });
        return salvage;
    }
}
