using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Releases;

/// <summary>Today's servers start on the directories and backups that real nodes of each release wrote.</summary>
public sealed class StoredDataTests : IDisposable
{
    private static readonly StorageOptions _storage = new() { SegmentBytes = 4096 };
    private SimWorld _world = null!;
    private readonly FakeLogger _log = new();

    public void Dispose() => _log.Dispose();

    [Fact]
    public void The_store_of_34dd2e9_opens() => Run(async platform =>
    {
        var files = ReleasedData.Unpack("34dd2e9-store");
        var volume = files.CopyTo("data/", new SimVolume());
        for (var start = 0; start < 2; start++)
        {
            using var server = await StartAsync(platform, volume, 1, "127.0.0.1:36001");
            await using var clerk = Connect(platform, "127.0.0.1:36001");
            Assert.Equal(ReleasedData.Rows(files["expected.txt"]), await ScanAsync(clerk));
            var members = server.Replica.Raft.Configuration;
            Assert.Equal((1, 2), (Assert.Single(members.Members).Id.Value, members.HighestId.Value));
            Assert.Single(_log.Lines, line => line.StartsWith("Converted the data", StringComparison.Ordinal));
        }
    });

    /// <summary>Node 4 joined, node 1 left, and node 4 missed the last writes.</summary>
    [Theory]
    [InlineData(2, 3, 4)]
    [InlineData(4, 3, 2)]
    public void The_cluster_of_34dd2e9_opens_with_its_members_and_sessions(int first, int second, int last) =>
        Run(async platform =>
    {
        var files = ReleasedData.Unpack("34dd2e9-cluster");
        string[] addresses = ["", "", "127.0.0.1:38755", "127.0.0.1:58595", "127.0.0.1:51581"];
        var volumes = Enumerable.Range(0, 5).Select(id => files.CopyTo($"node{id}/data/", new SimVolume())).ToArray();
        var (persister, state) = await Persister.OpenAsync(
            DiskOf(platform, files.CopyTo("node3/data/", new SimVolume())), _storage, new("raftkv", new(3)),
            FirstStart.Refused);
        persister.Dispose();
        Assert.Equal(new HardState(new(2), new(2)), state.HardState);
        var lastAppend = state.Entries.Where(entry => entry.Kind == EntryKind.Command)
            .Select(entry => KvCommandCodec.Decode(entry.Data)).Last(each => each.Operation == KvOperation.Append);

        using var one = await StartAsync(platform, volumes[first], first, addresses[first]);
        using var two = await StartAsync(platform, volumes[second], second, addresses[second]);
        await using var clerk = Connect(platform, addresses[2..]);
        var expected = ReleasedData.Rows(files["expected.txt"]).Order(StringComparer.Ordinal);
        Assert.Equal(expected, (await ScanAsync(clerk)).Order(StringComparer.Ordinal));

        // The client of the last Append tries it again, as if it had got no response before the upgrade.
        var leader = one.Replica.Raft.Role == Role.Leader ? one : two;
        var reply = await leader.ExecuteAsync(
            new KvCommand(lastAppend.Request, lastAppend.ClientId, lastAppend.RequestId, lastAppend.RequestId));
        Assert.Equal((KvStatus.Ok, 1), (reply.Status, leader.StateMachine.RepeatedWrites));
        await clerk.AppendAsync("log", "seven;");
        Assert.Equal("one;two;three;four;five;six;seven;", await clerk.GetStringAsync("log"));

        using var three = await StartAsync(platform, volumes[last], last, addresses[last]);
        await Task.Delay(TimeSpan.FromSeconds(5), platform.Time);
        Assert.All([one, two, three], server =>
        {
            Assert.Equal(leader.StateMachine.StateHash, server.StateMachine.StateHash);
            // These directories have no file `life`, so the leader proposes an incarnation now.
            Assert.NotEqual(0UL, server.Node.Incarnation);
            Assert.Equal(leader.Node.Incarnation, server.Node.Incarnation);
            Assert.Equal([2, 3, 4], server.Replica.Raft.Configuration.Members.Select(member => member.Id.Value));
        });
    });

    /// <summary>Two copies of one directory stand for two clusters that were founded with the same options.</summary>
    [Theory]
    [InlineData("34dd2e9-store", "127.0.0.1:36001")]
    [InlineData("fdd79b6-etcd", "127.0.0.1:30380")]
    [InlineData("fdd79b6-shards", "127.0.0.1:30390")]
    public void Keep_deletes_only_the_own_backups_of_an_old_cluster(string data, string address) =>
        Run(async platform =>
    {
        var backups = DiskOf(platform, new SimVolume());
        var names = new BackupNames("raftkv", group: 0);
        string[] days = [.. Enumerable.Range(0, 4).Select(day => names.At(DateTime.UnixEpoch.AddDays(day)))];
        foreach (var ofCluster in days.Chunk(2))
        {
            var disk = DiskOf(platform, ReleasedData.Unpack(data).CopyTo("data/", new SimVolume()));
            var options = new StoreNodeOptions(OptionsOf(1, address), "data", fault => Assert.Fail($"{fault}"));
            var node = await StoreNode.StartAsync(options, platform with { Disk = disk });
            await Task.Delay(TimeSpan.FromSeconds(5), platform.Time);
            await using var clerk = Connect(platform, address);
            foreach (var name in ofCluster)
            {
                await StoreBackup.SaveAsync(clerk, backups, name);
                await names.DeleteOldAsync(backups, name, keep: 1);
            }

            await node.StopAsync();
        }

        Assert.Equal([days[1], days[3]], await backups.ListAsync());
    });

    [Fact]
    public void The_store_of_779ffae_opens_with_its_history_and_lease() => Run(async platform =>
    {
        var files = ReleasedData.Unpack("779ffae-store");
        using var server = await StartAsync(platform, files.CopyTo("data/", new SimVolume()), 1, "127.0.0.1:36621");
        await using var clerk = Connect(platform, "127.0.0.1:36621");
        Assert.Equal(ReleasedData.Rows(files["expected.txt"]), await ScanAsync(clerk, withRevisions: true));
        Assert.Equal(615, server.StateMachine.Revision);
        await AssertHistoryAndLeaseAsync(clerk);
    });

    [Fact]
    public void The_backup_of_779ffae_is_restored_with_its_history_and_lease() => Run(async platform =>
    {
        var (source, volume) = (new SimVolume(), new SimVolume());
        source.OpenOrCreate("backup").Write(0, File.ReadAllBytes(ReleasedData.PathOf("779ffae.backup")));
        var self = new Member(new NodeId(1), "127.0.0.1:1", MemberRole.Voter);
        await ClusterBackup.RestoreAsync(
            DiskOf(platform, source), "backup", "raftkv", self.Id, new Configuration([self]), _storage,
            DiskOf(platform, volume));
        using var server = await StartAsync(platform, volume, 1, self.Address);
        await using var clerk = Connect(platform, self.Address);
        Assert.Equal(
            ReleasedData.Rows(File.ReadAllBytes(ReleasedData.PathOf("779ffae.backup.expected.txt"))),
            await ScanAsync(clerk, withRevisions: true));
        await AssertHistoryAndLeaseAsync(clerk);
    });

    [Fact]
    public void The_shards_of_fdd79b6_open() => Run(async platform =>
    {
        const string Address = "127.0.0.1:30390";
        var files = ReleasedData.Unpack("fdd79b6-shards");
        var options = new StoreNodeOptions(OptionsOf(1, Address), "data", fault => Assert.Fail($"{fault}"));
        var disk = DiskOf(platform, files.CopyTo("data/", new SimVolume()));
        await StoreNode.StartAsync(options, platform with { Disk = disk });
        await using var clerk = Connect(platform, Address);
        Assert.Equal(ReleasedData.Rows(files["expected.txt"]), await ScanAsync(clerk));
    });

    /// <summary>The node ran with read leases and an election timeout of 5 s.</summary>
    [Fact]
    public void The_store_of_74d4547_opens_with_its_promise() => Run(async platform =>
    {
        const string Address = "127.0.0.1:30421";
        var files = ReleasedData.Unpack("74d4547-promise");
        var volume = files.CopyTo("node1/", new SimVolume());
        var file = await PromiseFile.OpenAsync(DiskOf(platform, volume), [.. volume.Files.Keys]);
        Assert.Equal(TimeSpan.FromSeconds(5), (await file.RaiseAsync(TimeSpan.Zero)).Earlier);

        using var server = await StartAsync(platform, volume, 1, Address);
        await using var clerk = Connect(platform, Address);
        Assert.Equal(ReleasedData.Rows(files["expected.txt"]), await ScanAsync(clerk));
    });

    internal static KvServerOptions OptionsOf(int id, string address) => new()
    {
        ClusterId = "raftkv",
        Address = address,
        Storage = _storage,
        Replica = new ReplicaOptions { Raft = new RaftOptions { Id = new NodeId(id) } },
    };

    private static async Task AssertHistoryAndLeaseAsync(Clerk clerk)
    {
        for (var version = 0; version < 3; version++)
        {
            var page = await clerk.ScanAsync(KvScan.Of("history") with { Revision = 302 + version });
            Assert.Equal($"version{version}", Encoding.UTF8.GetString(Assert.Single(page.Items).Value.Span));
        }

        Assert.Single((await clerk.ScanAsync(KvScan.Of("key003") with { Revision = 302 })).Items);
        var lease = await clerk.GetLeaseAsync(4660);
        Assert.Equal((TimeSpan.FromSeconds(3_000_000_000), "leased"), (lease!.Ttl, $"{Assert.Single(lease.Keys)}"));
    }

    /// <summary>The users are stored under a key that begins with a zero, which the tables leave out.</summary>
    private static async Task<string[]> ScanAsync(Clerk clerk, bool withRevisions = false)
    {
        var page = await clerk.ScanAsync(new KvScan { From = "\u0001" });
        Assert.Null(page.Next);
        return
        [
            .. page.Items.Select(item => $"{item.Key}\t{Encoding.UTF8.GetString(item.Value.Span)}"
                + (withRevisions ? $"\t{item.CreateRevision}\t{item.ModRevision}\t{item.Version}\t{item.Lease}" : "")),
        ];
    }

    private static Clerk Connect(NodePlatform platform, params string[] addresses) =>
        new(platform, new ClerkOptions { ClusterId = "raftkv", Endpoints = addresses });

    private Task<KvServer> StartAsync(NodePlatform platform, SimVolume volume, int id, string address) =>
        KvServer.StartAsync(OptionsOf(id, address), platform with { Disk = DiskOf(platform, volume), Logging = _log });

    private SimDisk DiskOf(NodePlatform platform, SimVolume volume) =>
        new(_world.Scheduler, (SimLoop)platform.Loop, volume, _world.Choose);

    /// <summary>The host has the addresses of all stored members.</summary>
    private void Run(Func<NodePlatform, Task> test) => Rig.Run(host: "127.0.0.1", test: rig =>
    {
        _world = rig.World;
        return test(rig.Platform);
    });
}
