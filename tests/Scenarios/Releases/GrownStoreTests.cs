using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>Release 0.9.0 grew this store of eight shards from three nodes to five, which were then killed.</summary>
public sealed class GrownStoreTests
{
    private const string Host = "127.0.0.1";

    private static readonly Member[] _nodes =
        [.. Enumerable.Range(1, 5).Select(id => new Member(new NodeId(id), $"{Host}:{30400 + id}", MemberRole.Voter))];

    private readonly Dictionary<string, byte[]> _files = ReleasedData.Unpack("74d4547-shards");

    [Fact]
    public void The_directories_open_with_their_keys_and_their_map() => Rig.Run(host: Host, test: async rig =>
    {
        foreach (var node in _nodes)
            await StartAsync(rig, node, _files.CopyTo($"node{node.Id.Value}/", new SimVolume()));

        await AssertStoreAsync(rig);
    });

    [Fact]
    public void The_backup_is_restored_with_its_keys_and_its_map() => Rig.Run(host: Host, test: async rig =>
    {
        var source = new SimVolume();
        source.OpenOrCreate("backup").Write(0, _files["shards.backup"]);
        foreach (var node in _nodes)
        {
            var volume = new SimVolume();
            await StoreBackup.RestoreAsync(
                DiskOf(rig, source), "backup", OptionsOf(node), new Configuration(_nodes), DiskOf(rig, volume));
            await StartAsync(rig, node, volume);
        }

        await AssertStoreAsync(rig);
    });

    private static KvServerOptions OptionsOf(Member node) => StoredDataTests.OptionsOf(node.Id.Value, node.Address);

    private static SimDisk DiskOf(Rig rig, SimVolume volume) =>
        new(rig.World.Scheduler, (SimLoop)rig.Platform.Loop, volume, rig.World.Choose);

    private static Task<StoreNode> StartAsync(Rig rig, Member node, SimVolume volume)
    {
        var options = new StoreNodeOptions(OptionsOf(node), "data", fault => Assert.Fail($"{fault}"))
        {
            Members = [_nodes[0]],
        };
        return StoreNode.StartAsync(options, rig.Platform with { Disk = DiskOf(rig, volume) });
    }

    private async Task AssertStoreAsync(Rig rig)
    {
        var options = new ClerkOptions { ClusterId = "raftkv", Endpoints = [_nodes[^1].Address] };
        await using var clerk = new Clerk(rig.Platform, options);

        var page = await clerk.ScanAsync(new KvScan());
        var keys = page.Items.Select(item => $"{item.Key}\t{Encoding.UTF8.GetString(item.Value.Span)}");
        Assert.Equal(ReleasedData.Rows(_files["expected.txt"]), keys);

        var map = await clerk.GetShardMapAsync();
        var places = map!.Shards.Select((nodes, index) => $"{index + 1}\t{string.Join(' ', nodes)}");
        Assert.Equal(ReleasedData.Rows(_files["places.txt"]), places);

        foreach (var item in page.Items)
            Assert.True((await clerk.DeleteAsync(item.Key)).Existed);
    }
}
