using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Client;

/// <summary>A Clerk with default options behind a narrow or a long link.</summary>
public sealed class SlowLinkTests
{
    private const int ValueBytes = 100_000;

    [Fact]
    public void A_put_that_travels_for_seconds_is_sent_once() => Run(1, values: 0, async (rig, cluster, clerk) =>
    {
        var (up, _) = Narrow(rig, cluster, bytesPerSecond: 20_000);

        await clerk.PutAsync("k", new byte[ValueBytes]);

        Assert.InRange(up.Bytes, ValueBytes, 1.1 * ValueBytes);
    });

    [Fact]
    public void A_long_put_stays_with_a_leader_that_has_another_name() => Run(3, values: 0, async (rig, cluster, _) =>
    {
        var (up, _) = Narrow(rig, cluster, bytesPerSecond: 20_000);
        var network = new AliasedNetwork(rig.Platform.Network, "alias", cluster.HostOf(cluster.Leader).Name);
        var options = OptionsFor("alias") with { Endpoints = ["alias", cluster.HostOf(cluster.Follower).Name] };
        await using var clerk = new Clerk(rig.Platform with { Network = network }, options);

        await clerk.PutAsync("k", new byte[ValueBytes]);

        Assert.InRange(up.Bytes, ValueBytes, 1.1 * ValueBytes);
    });

    [Fact]
    public void A_lock_lives_behind_its_owners_bulk_writes() => Run(1, values: 0, async (rig, cluster, clerk) =>
    {
        await using var held = await clerk.LockAsync("lock", TimeSpan.FromSeconds(5));
        Narrow(rig, cluster, bytesPerSecond: ValueBytes);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(async _ => await clerk.PutAsync("k", new byte[ValueBytes])));

        Assert.False(held.Lost.IsCancellationRequested);
    });

    [Fact]
    public void A_request_on_a_connection_that_has_just_opened_is_sent_once() =>
        Run(1, values: 0, async (rig, cluster, clerk) =>
        {
            Narrow(rig, cluster, bytesPerSecond: 1_000_000, roundTripMs: 100);

            await clerk.GetAsync("k");

            Assert.Equal(0, clerk.Retries);
        });

    [Fact]
    public void A_change_of_members_waits_for_a_slow_disk() => Run(1, values: 0, async (_, cluster, clerk) =>
    {
        cluster.HostOf(cluster.Leader).DiskFaults.LeastFlushTime = TimeSpan.FromSeconds(2);

        var members = await clerk.ChangeMembersAsync([new(MemberChangeKind.AddLearner, new(2), "n2")], force: true);

        Assert.NotNull(members.Find(new NodeId(2)));
    });

    [Theory]
    [InlineData(0, false)]
    [InlineData(30, true)]
    public void Only_background_work_outlasts_the_operation_timeout(int advancingSeconds, bool succeeds) =>
        Run(1, values: 0, async (rig, cluster, _) =>
        {
            Narrow(rig, cluster, bytesPerSecond: 20_000);
            await using var clerk = new Clerk(rig.Platform, OptionsFor("n1") with
            {
                OperationTimeout = TimeSpan.FromSeconds(2),
                AdvancingTimeout = TimeSpan.FromSeconds(advancingSeconds),
            });

            var failure = await Record.ExceptionAsync(async () => await clerk.PutAsync("k", new byte[ValueBytes]));

            Assert.Equal(succeeds ? null : typeof(ClerkOutcomeUnknownException), failure?.GetType());
        });

    [Theory]
    [InlineData(150, 12_500_000, 150)]
    [InlineData(10, 10_000, 0)]
    public void A_backup_fills_the_link(int values, int bytesPerSecond, int roundTripMs) =>
        Run(1, values, async (rig, cluster, clerk) =>
        {
            var (_, down) = Narrow(rig, cluster, bytesPerSecond, roundTripMs);
            var began = rig.Now;

            var bytes = await SaveAsync(rig, clerk.ReadSnapshotAsync("n1"));

            var onLink = TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
            Assert.InRange(rig.Now - began, onLink, (onLink * 1.1) + Rig.Ms(15 * roundTripMs));
            Assert.InRange(down.Bytes, values * ValueBytes, 1.1 * values * ValueBytes);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_backup_does_not_wait_for_a_dead_follower(bool isNamed) => Run(3, values: 1, async (rig, cluster, _) =>
    {
        var leader = cluster.HostOf(cluster.Leader).Name;
        var dead = cluster.HostOf(cluster.Follower);
        dead.Crash(isPowerLoss: true);
        var options = OptionsFor(leader) with { Endpoints = isNamed ? [leader, dead.Name] : [leader] };
        await using var clerk = new Clerk(rig.Platform, options);
        var began = rig.Now;

        var saved = Assert.Single(await StoreBackup.SaveAsync(clerk, rig.Platform.Disk, "backup"));

        Assert.NotEqual(leader, saved.Server);
        Assert.InRange(rig.Now - began, TimeSpan.Zero, 2 * options.AttemptTimeout);
    });

    [Fact]
    public void A_backup_joins_pieces_of_different_lengths() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1);
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", new byte[5 * ValueBytes]);
        var first = await clerk.ReadSnapshotAsync(cluster.AddressOf(1)).FirstAsync();
        await cluster.StopAsync(1);
        cluster.Configure = options => options with { Storage = options.Storage with { SnapshotChunkBytes = 40_000 } };
        await cluster.StartAsync(1);

        var pieces = await clerk.Administration
            .ReadPiecesAsync(cluster.AddressOf(1), isBackup: true, default, atLeast: first.Snapshot).ToListAsync();

        Assert.Contains(pieces[..^1], piece => piece.Data.Length < 40_000);
        Assert.Equal(first.TotalBytes, await SaveAsync(rig, pieces.ToAsyncEnumerable()));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_repair_begins_again_at_the_next_leader(bool hangs) => Run(5, values: 10, async (rig, cluster, _) =>
    {
        var leader = cluster.HostOf(cluster.Leader);
        var damaged = cluster.Founders.Find(cluster.Follower.Replica.Raft.Id)!.Value;
        cluster.HostOf(cluster.Follower).Crash(isPowerLoss: false);
        var began = rig.Now;
        var pieces = new List<InstallSnapshot>();

        await foreach (var piece in RepairSnapshot.ReadAsync(rig.Platform, OptionsFor(leader.Name), damaged, 0))
        {
            pieces.Add(piece);
            if (pieces.Count == 3 && hangs)
                leader.Pause();
            else if (pieces.Count == 3)
                leader.Crash(isPowerLoss: false);
        }

        Assert.Equal(2, pieces.Count(piece => piece.Offset == 0));
        Assert.Equal(pieces[^1].TotalBytes, await SaveAsync(rig, pieces.ToAsyncEnumerable()));
        Assert.InRange(rig.Now - began, TimeSpan.Zero, TimeSpan.FromSeconds(10));
    });

    private static ClerkOptions OptionsFor(string endpoint) =>
        new() { ClusterId = SimCluster.ClusterId, Endpoints = [endpoint] };

    /// <summary>Verifies the checksum of the pieces, and returns their length.</summary>
    private static async Task<long> SaveAsync(Rig rig, IAsyncEnumerable<InstallSnapshot> pieces) =>
        (await ClusterBackup.SaveAsync(pieces, GroupId.First, rig.Platform.Disk, "backup")).Bytes;

    private static (SharedWire Up, SharedWire Down) Narrow(
        Rig rig, LabCluster cluster, int bytesPerSecond, int roundTripMs = 0)
    {
        var server = cluster.HostOf(cluster.Leader);
        return (Between(rig.Host, server), Between(server, rig.Host));

        SharedWire Between(SimNode from, SimNode to)
        {
            var link = rig.World.Network.Link(from.Index, to.Index);
            link.ExtraLatency = Rig.Ms(roundTripMs) / 2;
            return link.Wire = new SharedWire(rig.World.Scheduler) { BytesPerSecond = bytesPerSecond };
        }
    }

    private static void Run(int nodes, int values, Func<Rig, LabCluster, Clerk, Task> test) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, nodes) { HasOwnHosts = true };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        for (var i = 0; i < values; i++)
            await clerk.PutAsync($"k{i}", new byte[ValueBytes]);
        await test(rig, cluster, clerk);
    });

    private sealed class AliasedNetwork(INetwork network, string alias, string target) : INetwork
    {
        public IDisposable Listen(string address, Action<IConnection> accept) => network.Listen(address, accept);

        public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
            network.ConnectAsync(address == alias ? target : address, cancellationToken);
    }
}
