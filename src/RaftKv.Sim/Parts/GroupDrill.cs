using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Starts, fills, stops and deletes the groups of one node in any order, and restarts the node between. Each group must
/// find its own entries, and a busy one must not make the log grow for the sake of an idle one.
/// </summary>
internal sealed class GroupDrill(Rig rig)
{
    private const int Groups = 3;
    private const int Steps = 14;
    private const int Burst = 8;

    private readonly LabCluster _lab = new(rig, 1);
    private readonly KvServer?[] _running = new KvServer?[Groups];

    /// <summary>The last index of each group; null if the group has no data.</summary>
    private readonly LogIndex?[] _stored = new LogIndex?[Groups];

    public async Task RunAsync()
    {
        var node = NewNode();
        await StartAsync(node, 0);
        for (var steps = 0; steps < Steps; steps++)
        {
            var number = rig.Below(Groups);
            if (rig.OneIn(8))
            {
                node.Dispose();
                Array.Clear(_running);
                node = NewNode();
            }

            if (_running[number] is not { } server)
                await StartAsync(node, number);
            else if (rig.OneIn(2))
                await FillAsync(server);
            else
                await StopAsync(server, deletes: rig.OneIn(2));
            var expected = _running.OfType<KvServer>().Select(each => each.Group);
            rig.Require(node.Groups.SequenceEqual(expected), $"the node runs {string.Join(", ", node.Groups)}");
            var stopped = _stored.Count(index => index is not null) - node.Groups.Count;
            rig.Equal("the number of stopped groups", (await node.FindStoppedAsync()).Count, stopped);
        }

        await RefuseMistakesAsync(node);
    }

    private RaftNode NewNode() => new(_lab.OptionsOf(1).Node, rig.Platform);

    private Task<KvServer> OpenAsync(RaftNode node, int number, bool mayFound, int id = 1)
    {
        var options = _lab.OptionsOf(id).Replica with
        {
            SnapshotEveryEntries = 4,
            SnapshotLogPercent = 0,
            TrailingEntries = 0,
        };
        options = mayFound ? options : options with { FirstStart = FirstStart.Refused };
        return KvServer.StartAsync(node, new GroupId(number), options, new KvOptions());
    }

    private async Task StartAsync(RaftNode node, int number)
    {
        if (_stored[number] is null && node.Groups.Count > 0)
            await RequireFailureAsync<MissingStorageException>(() => OpenAsync(node, number, mayFound: false));
        var server = await OpenAsync(node, number, mayFound: _stored[number] is null || rig.OneIn(2));
        rig.Equal(
            $"the last entry of {server.Group}", server.Replica.Raft.LastIndex, _stored[number] ?? new LogIndex(1));
        await rig.SleepAsync(Rig.Moment);
        _running[number] = server;
        _stored[number] = server.Replica.Raft.LastIndex;
    }

    private async Task FillAsync(KvServer server)
    {
        var segmentBytes = server.Node.Options.Storage.SegmentBytes;
        var before = await CountSegmentsAsync();
        for (var writes = 0; writes < Burst; writes++)
        {
            await server.ProposeAsync(LabCluster.Command(KvRequest.Put("k", new byte[segmentBytes / 2])));
            await rig.SleepAsync(Rig.Moment / 5);
        }

        _stored[server.Group.Value] = server.Replica.Raft.LastIndex;
        // A group needs at most three entries. The files may take three times as much, and a few are spare.
        var neededBytes = _stored.Sum(index => (index?.Value ?? 0) % 4) * segmentBytes * 0.6;
        var most = Math.Max(before, (int)(3 * neededBytes / segmentBytes) + 6);
        rig.Between("the number of log files", await CountSegmentsAsync(), 1, most);
    }

    private async Task<int> CountSegmentsAsync() =>
        (await rig.Platform.Disk.ListAsync()).Count(name => SegmentHeader.TryParseName(name, out _));

    private async Task StopAsync(KvServer server, bool deletes)
    {
        var node = server.Node;
        var route = new Route(ServiceId.KeyValue, server.Group);
        var service = node.Rpc.Find(route);
        _running[server.Group.Value] = null;
        await RequireFailureAsync<InvalidOperationException>(() => OpenAsync(node, server.Group.Value, mayFound: true));
        var earlier = rig.OneIn(2) ? node.StopGroupAsync(server.Group) : Task.CompletedTask;
        await (deletes ? node.DeleteGroupAsync(server.Group) : server.StopAsync());
        await earlier;
        rig.Require(server.Replica.IsStopped, $"{server.Group} goes on");
        rig.Require(node.Rpc.Find(route) != service, $"the port keeps the server of {server.Group}");
        if (!deletes)
            return;
        _stored[server.Group.Value] = null;
        var prefix = SnapshotHeader.FileName(server.Group, default)[..SnapshotHeader.GroupNameLength];
        var names = await rig.Platform.Disk.ListAsync();
        rig.Equal(
            "a file of a deleted group",
            names.FirstOrDefault(name => name.StartsWith(prefix, StringComparison.Ordinal)),
            null);
    }

    private async Task RefuseMistakesAsync(RaftNode node)
    {
        await RequireFailureAsync<ArgumentException>(() => OpenAsync(node, -1, mayFound: true));
        await RequireFailureAsync<ArgumentException>(() => OpenAsync(node, Groups, mayFound: true, id: 2));
        node.Dispose();
        await RequireFailureAsync<ObjectDisposedException>(() => OpenAsync(node, Groups, mayFound: true));
        var options = _lab.OptionsOf(1).Node;
        using var other =
            new RaftNode(rig.Any(options with { ClusterId = "other" }, options with { Id = new(2) }), rig.Platform);
        await RequireFailureAsync<ForeignStorageException>(
            () => OpenAsync(other, 0, mayFound: true, other.Options.Id.Value));
    }

    private async Task RequireFailureAsync<T>(Func<Task> mistake) =>
        rig.Equal("the refusal of a mistake", (await Rig.FailureOfAsync(mistake))?.GetType(), typeof(T));
}
