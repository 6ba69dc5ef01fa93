using System.Buffers;
using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server.Entries;

/// <summary>A program that runs several groups of its own on bare nodes.</summary>
public sealed class OwnGroupTests
{
    private static readonly byte[] _command = [.. "key=value"u8];
    private static readonly StorageOptions _storage = new() { SegmentBytes = 4096 };

    [Fact]
    public void A_group_with_an_unknown_founder_is_refused_and_the_remedy_works() => Rig.Run(async rig =>
    {
        RaftNode[] nodes = [NewNode(rig, 1), NewNode(rig, 2)];
        await StartAsync(nodes[0], 0, Founds(1));

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => StartAsync(nodes[0], 1, Founds(1, 2)));

        Assert.Contains($"`founding: {nodes[0].Founding}`", refusal.Message, StringComparison.Ordinal);
        var remedy = FirstStart.Founds(new Configuration(Members(1, 2).Members, founding: nodes[0].Founding));
        await WriteAsync(rig, await StartAsync(nodes[0], 1, remedy), await StartAsync(nodes[1], 1, remedy));
    });

    [Fact]
    public void Groups_that_start_together_cannot_split_a_cluster_either() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);

        var first = StartAsync(node, 0, Founds(1));
        var second = StartAsync(node, 1, Founds(1, 2));

        await first;
        await Assert.ThrowsAsync<ArgumentException>(() => second);
    });

    [Fact]
    public void A_founder_that_is_known_only_to_other_nodes_is_asked() => Rig.Run(async rig =>
    {
        RaftNode[] nodes = [NewNode(rig, 1), NewNode(rig, 2)];
        await StartAsync(nodes[0], 0, Founds(1));
        await StartAsync(nodes[1], 5, FirstStart.Founds(new(Members(2).Members, founding: nodes[0].Founding)));

        await WriteAsync(rig, await StartAsync(nodes[0], 1, Founds(1, 2)), await StartAsync(nodes[1], 1, Founds(1, 2)));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_group_of_some_members_works_after_a_restart_without_the_first_group(bool deletes) =>
        Rig.Run(async rig =>
        {
            RaftNode[] nodes = [NewNode(rig, 1), NewNode(rig, 2)];
            await WriteAsync(
                rig, await StartAsync(nodes[0], 0, Founds(1, 2, 3)), await StartAsync(nodes[1], 0, Founds(1, 2, 3)));
            await StartAsync(nodes[0], 1, Founds(1, 2));
            var other = await StartAsync(nodes[1], 1, Founds(1, 2));
            if (deletes)
                await nodes[0].DeleteGroupAsync(GroupId.First);
            nodes[0].Dispose();

            var restarted = NewNode(rig, 1);

            await WriteAsync(rig, await StartAsync(restarted, 1, FirstStart.Refused), other);
            Assert.Equal(nodes[1].Incarnation, restarted.Incarnation);
        });

    [Theory]
    [InlineData(1, 2, true)]
    [InlineData(1, 2, false)]
    [InlineData(1, 0, true)]
    [InlineData(1, 0, false)]
    [InlineData(0, 1, false)]
    public void A_node_keeps_its_fingerprint_when_it_restarts_without_its_oldest_group(
        int oldest, int younger, bool deletes) => Rig.Run(async rig =>
        {
            RaftNode[] nodes = [NewNode(rig, 1), NewNode(rig, 2)];
            await WriteAsync(
                rig,
                await StartAsync(nodes[0], oldest, Founds(1, 2, 3)),
                await StartAsync(nodes[1], oldest, Founds(1, 2, 3)));
            var first = await StartAsync(nodes[0], younger, Founds(1, 2));
            var other = await StartAsync(nodes[1], younger, Founds(1, 2));
            await rig.SleepAsync(TimeSpan.FromSeconds(2));
            if (deletes)
                await nodes[0].DeleteGroupAsync(new GroupId(oldest));
            nodes[0].Dispose();

            var restarted = NewNode(rig, 1);
            var again = await StartAsync(restarted, younger, FirstStart.Refused);

            Assert.NotEqual(first.Raft.Configuration.Founding, restarted.Founding);
            Assert.Equal(nodes[1].Founding, restarted.Founding);
            await rig.SleepAsync(TimeSpan.FromSeconds(10));
            Assert.Equal(ProposalStatus.Applied, (await again.SubmitAsync(_command)).Status);
            Assert.Equal(ProposalStatus.Applied, (await other.SubmitAsync(_command)).Status);
        });

    [Theory]
    [InlineData(1, 0, false)]
    [InlineData(1, 0, true)]
    [InlineData(0, 1, true)]
    [InlineData(1, 2, true)]
    public void A_node_keeps_its_fingerprint_when_its_oldest_group_goes_before_the_younger_has_had_a_leader(
        int oldest, int younger, bool restartsFirst) => Rig.Run(async rig =>
        {
            var node = NewNode(rig, 1);
            await StartAsync(node, oldest, Founds(1, 2, 3));
            await StartAsync(node, younger, Founds(1, 2));
            var fingerprint = node.Founding;
            if (restartsFirst)
                node = Restart(rig, node);

            await node.DeleteGroupAsync(new GroupId(oldest));

            node = Restart(rig, node);
            await StartAsync(node, younger, FirstStart.Refused);
            Assert.Equal(fingerprint, node.Founding);
        });

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_node_that_joins_only_a_younger_group_takes_the_fingerprint_of_its_cluster(int younger) =>
        Rig.Run(async rig =>
        {
            var founder = NewNode(rig, 1);
            await StartAsync(founder, 1, Founds(1, 3));
            var leader = await StartAsync(founder, younger, Founds(1));
            var node = NewNode(rig, 2);
            await StartAsync(node, younger, FirstStart.Joins);
            await WriteAsync(rig, leader);

            await leader.ChangeMembershipAsync([new(MemberChangeKind.AddLearner, new NodeId(2), AddressOf(2))]);
            await rig.SleepAsync(TimeSpan.FromSeconds(2));

            Assert.Equal(founder.Founding, node.Founding);
            node = Restart(rig, node);
            await WriteAsync(rig, leader, await StartAsync(node, younger, FirstStart.Refused));
            Assert.Equal(founder.Founding, node.Founding);
        });

    [Fact]
    public void Founders_do_not_wait_for_ever_for_one_that_omits_its_first_group() => Rig.Run(async rig =>
    {
        var omitting = NewNode(rig, 3);
        await StartAsync(omitting, 0, Founds(1, 2, 3));
        await StartAsync(omitting, 1, Founds(1, 2, 3));
        await StartAsync(Restart(rig, omitting), 1, FirstStart.Refused);

        var first = await StartAsync(NewNode(rig, 1), 0, Founds(1, 2, 3));
        var second = await StartAsync(NewNode(rig, 2), 0, Founds(1, 2, 3));

        await rig.SleepAsync(TimeSpan.FromSeconds(3));
        await WriteAsync(rig, first, second);
    });

    [Fact]
    public void The_number_of_a_deleted_group_is_free_only_after_a_restart() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        await StartAsync(node, 0, Founds(1, 2));
        await StartAsync(node, 1, Founds(1, 2));
        await node.DeleteGroupAsync(new GroupId(1));

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(node, 1, Founds(1, 2)));

        Assert.Contains("late messages", refusal.Message, StringComparison.Ordinal);
        await StartAsync(Restart(rig, node), 1, Founds(1, 2));
    });

    [Fact]
    public void A_node_without_groups_forgets_its_fingerprint() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        await StartAsync(node, 1, Founds(1, 2));
        await StartAsync(node, 2, Founds(1));
        await node.DeleteGroupAsync(new GroupId(1));
        await node.DeleteGroupAsync(new GroupId(2));
        node = Restart(rig, node);

        await StartAsync(node, 3, Founds(1, 3));

        node = Restart(rig, node);
        await StartAsync(node, 3, FirstStart.Refused);
        Assert.Equal(Founds(1, 3).Configuration!.Founding, node.Founding);
    });

    [Fact]
    public void An_exception_of_a_service_fails_its_call_and_names_a_bad_request() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var service = new ServiceId(ServiceId.FirstFree);
        node.Serve(service, (_, request) => request.Length switch
        {
            1 => throw new ArgumentException("too short"),
            2 => throw new IOException("a secret path"),
            _ => Task.FromResult(request),
        });
        using var client = new ServiceClient(rig.Platform, SimCluster.ClusterId, AddressOf(1));

        var bad = await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(() => CallAsync(1));
        var failed = await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(() => CallAsync(2));

        Assert.Contains("too short", bad.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", failed.Message, StringComparison.Ordinal);
        Assert.Equal(3, (await CallAsync(3)).Length);

        Task<ReadOnlyMemory<byte>> CallAsync(int bytes) =>
            client.CallAsync(service, GroupId.First, new byte[bytes], TimeSpan.FromSeconds(1));
    });

    [Fact]
    public void A_missing_file_of_a_cut_stops_only_its_group_and_the_status_names_that() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var sound = await StartAsync(node, 0, Founds(1));
        var options = OptionsOf(node, Founds(1)) with { SnapshotEveryEntries = 2, SnapshotLogPercent = 0 };
        var broken = await node.StartGroupAsync(new GroupId(1), options, new MissingFile());
        Exception? fault = null;
        broken.Failed += failure => fault = failure;

        await rig.UntilAsync(() => fault is not null, TimeSpan.FromSeconds(5));

        Assert.IsType<FileNotFoundException>(fault);
        await WriteAsync(rig, sound);
        Assert.Equal(
            ["group 1: the replica has stopped: no file"], AdministrationService.StatusOf(node, sound).Faults);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void The_state_of_a_stopped_group_is_garbage(int stopped) => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var states = new List<WeakReference>();
        for (var group = 0; group < 3; group++)
            states.Add(await StartWeaklyAsync(node, group, Founds(1)));
        await rig.SleepAsync(TimeSpan.FromSeconds(1));

        await node.StopGroupAsync(new GroupId(stopped));
        await rig.SleepAsync(TimeSpan.FromSeconds(30));
        GC.Collect();

        Assert.Equal(Enumerable.Range(0, 3).Select(group => group != stopped), states.Select(state => state.IsAlive));
    });

    [Fact]
    public void The_state_of_a_group_that_stops_without_a_leader_is_garbage_at_once() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var state = await StartWeaklyAsync(node, 0, Founds(1, 2, 3));
        await rig.SleepAsync(TimeSpan.FromSeconds(2));

        await node.StopGroupAsync(GroupId.First);
        await rig.SleepAsync(TimeSpan.FromSeconds(3));
        GC.Collect();

        Assert.False(state.IsAlive);
    });

    [Fact]
    public void A_missing_file_of_a_restore_stops_only_its_group() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var sound = await StartAsync(node, 0, Founds(1));
        var options = OptionsOf(node, Founds(1)) with { SnapshotEveryEntries = 2, SnapshotLogPercent = 0 };
        await WriteAsync(rig, await node.StartGroupAsync(new GroupId(1), options, new TextTable()));
        await rig.SleepAsync(Rig.Moment);
        await node.StopGroupAsync(new GroupId(1));

        await Assert.ThrowsAsync<FileNotFoundException>(
            () => node.StartGroupAsync(new GroupId(1), options, new MissingFile()));

        await WriteAsync(rig, sound);
    });

    [Theory]
    [InlineData(10_000)]
    [InlineData(2)]
    public void The_recovery_of_a_store_refuses_a_state_machine(int snapshotEvery) => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var options = OptionsOf(node, Founds(1)) with { SnapshotEveryEntries = snapshotEvery, SnapshotLogPercent = 0 };
        await WriteAsync(rig, await node.StartGroupAsync(GroupId.First, options, new TextTable()));
        await rig.SleepAsync(Rig.Moment);
        node.Dispose();

        var refusal = await Assert.ThrowsAsync<IOException>(async () =>
        {
            using var recovery = await StoreRecovery.OpenAsync(
                LabCluster.OptionsOf(Members(1).Members[0]), shards: 0, DiskOf(rig, "n1"));
            await recovery.ReadKeptAsync(store => store.KeyCount);
        });

        Assert.Contains("ClusterRecovery", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("value", await ReadAsync(rig, await StartAsync(NewNode(rig, 1), 0, FirstStart.Refused), "key"));
    });

    [Fact]
    public void The_backups_of_several_groups_restore_each_into_its_own() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var backups = DiskOf(rig, "backups");
        foreach (var group in (int[])[0, 3])
        {
            var replica = await StartAsync(node, group, Founds(1));
            await WriteAsync(rig, replica);
            await replica.ProposeAsync((byte[])[.. "group="u8, (byte)('0' + group)]);
            await using var clerk = new Clerk(
                rig.Platform,
                new() { ClusterId = SimCluster.ClusterId, Endpoints = [AddressOf(1)], Group = new GroupId(group) });
            await StoreBackup.SaveAsync(clerk, backups, $"{group}");
        }

        await Assert.ThrowsAsync<ArgumentException>(() => RestoreAsync("3", "3"));
        await RestoreAsync("3", "0");

        var restored = NewNode(rig, 2);
        Assert.Equal("0", await ReadAsync(rig, await StartAsync(restored, 0, FirstStart.Refused), "group"));
        Assert.Equal("3", await ReadAsync(rig, await StartAsync(restored, 3, FirstStart.Refused), "group"));
        Assert.NotEqual(0UL, restored.Incarnation);

        Task RestoreAsync(params string[] names) => ClusterBackup.RestoreGroupsAsync(
            backups, names, SimCluster.ClusterId, new NodeId(2), Members(2), _storage, DiskOf(rig, "n2"));
    });

    [Fact]
    public void The_users_of_the_first_store_guard_the_other_groups_unless_the_program_has_its_own_access() =>
        Rig.Run(async rig =>
        {
            var node = NewNode(rig, 1);
            var store = await KvServer.StartAsync(node, GroupId.First, OptionsOf(node, Founds(1)), new KvOptions());
            var side = await KvServer.StartAsync(node, new GroupId(1), OptionsOf(node, Founds(1)), new KvOptions());
            await rig.SleepAsync(TimeSpan.FromSeconds(2));
            Assert.True(side.Access!.Permits("guest", KvRequest.Get("key")));
            await using var clerk = new Clerk(
                rig.Platform, new() { ClusterId = SimCluster.ClusterId, Endpoints = [AddressOf(1)] });
            var users = StoredUsers.NextValue(new ClerkUsers().ToStored(), rig.Platform.Entropy);

            await clerk.CompareAndSwapAsync(UserRules.Key, null, users);

            Assert.False(side.Access!.Permits("guest", KvRequest.Get("key")));
            Assert.Null(node.Access);
            node.Access = new OpenAccess();
            store.GuardNode();
            Assert.All([store, side], each => Assert.True(each.Access!.Permits("guest", KvRequest.Get("key"))));
        });

    [Fact]
    public void The_first_store_whose_users_are_applied_stays_the_guard() => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var first = await KvServer.StartAsync(node, GroupId.First, OptionsOf(node, Founds(1)), new KvOptions());
        var second = await KvServer.StartAsync(node, new GroupId(1), OptionsOf(node, Founds(1)), new KvOptions());

        Assert.Same(first.GuardNode(), second.GuardNode());
        Assert.Same(first.Users, node.Access);
    });

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, null)]
    public void A_first_store_without_a_leader_holds_other_groups_only_if_its_users_are_applied(
        bool areApplied, bool? isPermitted) => Rig.Run(async rig =>
    {
        var node = NewNode(rig, 1);
        var first = await KvServer.StartAsync(node, GroupId.First, OptionsOf(node, Founds(1, 2)), new KvOptions());
        var side = await KvServer.StartAsync(node, new GroupId(1), OptionsOf(node, Founds(1)), new KvOptions());
        if (areApplied)
            first.GuardNode();
        await rig.SleepAsync(TimeSpan.FromSeconds(2));

        Assert.Equal(isPermitted, side.Access!.Permits("guest", KvRequest.Get("key")));
        first.Dispose();
        Assert.Equal(isPermitted, side.Access!.Permits("guest", KvRequest.Get("key")));
    });

    private static string AddressOf(int id) => $"host:{id}";

    private static Configuration Members(params int[] ids) =>
        new(ids.Select(id => new Member(new NodeId(id), AddressOf(id), MemberRole.Voter)));

    private static FirstStart Founds(params int[] ids) => FirstStart.Founds(Members(ids));

    private static Subdirectory DiskOf(Rig rig, string name) =>
        new(rig.Platform.Disk, name, () => Task.CompletedTask);

    private static RaftNode NewNode(Rig rig, int id) => new(
        new() { ClusterId = SimCluster.ClusterId, Id = new NodeId(id), Address = AddressOf(id), Storage = _storage },
        rig.Platform with { Disk = DiskOf(rig, $"n{id}") });

    private static RaftNode Restart(Rig rig, RaftNode node)
    {
        node.Dispose();
        return NewNode(rig, node.Options.Id.Value);
    }

    private static ReplicaOptions OptionsOf(RaftNode node, FirstStart firstStart) =>
        new() { Raft = new() { Id = node.Options.Id }, FirstStart = firstStart };

    private static Task<Replica<string?>> StartAsync(RaftNode node, int group, FirstStart firstStart) =>
        node.StartGroupAsync(new GroupId(group), OptionsOf(node, firstStart), new TextTable());

    private static async Task<WeakReference> StartWeaklyAsync(RaftNode node, int group, FirstStart firstStart)
    {
        var state = new TextTable();
        await node.StartGroupAsync(new GroupId(group), OptionsOf(node, firstStart), state);
        return new WeakReference(state);
    }

    /// <summary>Writes a command, which all these replicas must apply.</summary>
    private static async Task WriteAsync(Rig rig, params Replica<string?>[] replicas)
    {
        // After exactly three seconds, a node that leads several groups hands one over.
        await rig.SleepAsync(TimeSpan.FromSeconds(3) + Rig.Moment);
        var leader = Assert.Single(replicas, replica => replica.Raft.Role == Role.Leader);
        Assert.Equal(ProposalStatus.Applied, (await leader.ProposeAsync(_command)).Status);
        await rig.UntilAsync(() => replicas.All(each => each.Applied == leader.Applied), TimeSpan.FromSeconds(1));
    }

    private static async Task<string?> ReadAsync(Rig rig, Replica<string?> replica, string key)
    {
        await rig.UntilAsync(() => replica.Raft.Role == Role.Leader, TimeSpan.FromSeconds(5));
        return (await replica.QueryAsync(Encoding.UTF8.GetBytes(key))).Answer;
    }

    private sealed class OpenAccess : IClientAccess
    {
        public bool? Permits(string? client, KvRequest request) => true;

        public bool? PermitsAdministration(string? client) => true;
    }

    private sealed class MissingFile : IStateMachine<string?>, ISnapshotCut
    {
        public string? Apply(LogIndex index, ReadOnlyMemory<byte> command) => null;

        public string? Query(ReadOnlyMemory<byte> query) => null;

        public ISnapshotCut Cut() => this;

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => throw new FileNotFoundException("no file"));

        public bool WriteNext(IBufferWriter<byte> writer) => throw new FileNotFoundException("no file");

        public void Dispose()
        {
        }
    }
}
