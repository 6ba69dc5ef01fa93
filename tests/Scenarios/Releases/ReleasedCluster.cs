using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Startup;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>Starts the nodes of a store that a release has written.</summary>
internal sealed class ReleasedCluster(string archive, int nodes, int firstPort)
{
    private const string Host = "127.0.0.1";

    private readonly Dictionary<string, byte[]> _files = ReleasedData.Unpack(archive);

    private readonly Member[] _nodes =
    [
        .. Enumerable.Range(0, nodes)
            .Select(index => new Member(new NodeId(index + 1), $"{Host}:{firstPort + index}", MemberRole.Voter)),
    ];

    public string[] Rows(string table) => ReleasedData.Rows(_files[table]);

    public void Open(Func<Clerk, Task> test) => Rig.Run(host: Host, test: async rig =>
    {
        foreach (var node in _nodes)
            await StartAsync(rig, node, _files.CopyTo($"node{node.Id.Value}/", new SimVolume()));

        await RunAsync(rig, test);
    });

    public void Restore(string backup, Func<Clerk, Task> test) => Rig.Run(host: Host, test: async rig =>
    {
        var source = new SimVolume();
        source.OpenOrCreate("backup").Write(0, _files[backup]);
        foreach (var node in _nodes)
        {
            var volume = new SimVolume();
            await StoreBackup.RestoreAsync(
                DiskOf(rig, source), "backup", OptionsOf(node), new Configuration(_nodes), DiskOf(rig, volume));
            await StartAsync(rig, node, volume);
        }

        await RunAsync(rig, test);
    });

    private static KvServerOptions OptionsOf(Member node) => StoredDataTests.OptionsOf(node.Id.Value, node.Address);

    private static SimDisk DiskOf(Rig rig, SimVolume volume) =>
        new(rig.World.Scheduler, (SimLoop)rig.Platform.Loop, volume, rig.World.Choose);

    private Task<StoreNode> StartAsync(Rig rig, Member node, SimVolume volume)
    {
        var options = new StoreNodeOptions(OptionsOf(node), "data", fault => Assert.Fail($"{fault}"))
        {
            Members = [_nodes[0]],
        };
        return StoreNode.StartAsync(options, rig.Platform with { Disk = DiskOf(rig, volume) });
    }

    private async Task RunAsync(Rig rig, Func<Clerk, Task> test)
    {
        var options = new ClerkOptions { ClusterId = "raftkv", Endpoints = [_nodes[^1].Address] };
        await using var clerk = new Clerk(rig.Platform, options);
        await test(clerk);
    }
}
