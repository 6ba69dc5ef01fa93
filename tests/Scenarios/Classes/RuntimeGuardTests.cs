using System.IO.Hashing;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>No server replays the commands of another version of .NET.</summary>
public sealed class RuntimeGuardTests
{
    private static readonly RuntimeOptions _old = new(11);
    private static readonly RuntimeOptions _saving = _old with { SnapshotsAtStop = true };
    private static readonly RuntimeOptions _next = new(12);

    [Fact]
    public void A_class_is_refused_although_its_results_are_equal_and_nothing_changes() => RunClass(_old, async lab =>
    {
        await lab.Client<Sum>().CallAsync(sum => sum.Add(5));
        await lab.RestAsync();
        await lab.Cluster.StopAsync(1);
        var before = await FilesAsync(lab);

        lab.Cluster.Runtime = _next with { Accepted = 11 };
        var refusal = await Assert.ThrowsAsync<ForeignStorageException>(() => lab.Cluster.StartAsync(1));

        Assert.All(
            (string[])[".NET 11", "SnapshotAtStop", "backup", "AcceptRuntime to 12"],
            way => Assert.Contains(way, refusal.Message, StringComparison.Ordinal));
        Assert.Equal(before, await FilesAsync(lab));
        lab.Cluster.Runtime = _next with { Accepted = 12 };
        await lab.Cluster.StartAsync(1);
        lab.Cluster.Runtime = _next;
        await lab.DeployAsync<Sum>(1);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void Snapshots_at_the_stops_lead_to_the_next_runtime_without_an_outage() => RunClass(_saving, async lab =>
    {
        var client = lab.Client<Sum>();
        await client.CallAsync(sum => sum.Add(5));
        await lab.RestAsync();

        lab.Cluster.Runtime = _next;
        for (var id = 1; id <= 3; id++)
        {
            // Both runtimes run this command alike. It is under way while the server stops.
            var call = client.CallAsync(sum => sum.Count());
            await lab.DeployAsync<SumOfNextRuntime>(id);
            Assert.Equal(5 + id, await call);
        }

        // The leader's log must not bring the old commands to a new server either.
        await lab.JoinAsync(4);
        Assert.Equal(9, await client.CallAsync(sum => sum.Count()));
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
    });

    [Theory]
    [InlineData(false, 11, false, false)]
    [InlineData(false, 11, true, true)]
    [InlineData(false, 12, true, false)]
    [InlineData(true, 12, false, true)]
    public void A_directory_without_a_record_starts_if_its_runtime_is_known_or_it_has_no_command(
        bool isEmpty, int major, bool isOfRelease13, bool starts) => Rig.Run(async rig =>
        {
            var first = await StartMachineAsync(rig, runtime: null, isNew: true);
            if (!isEmpty)
                await AddAsync(rig, first, group: 1);
            await first.StopAsync();

            var runtime = new RuntimeOptions(major) { HasMarkOfRelease13 = isOfRelease13 };
            var failure =
                await Record.ExceptionAsync(async () => await (await StartMachineAsync(rig, runtime)).StopAsync());

            Assert.Equal(starts ? null : typeof(ForeignStorageException), failure?.GetType());
            Assert.Equal(starts ? major : null, (await RuntimeFile.ReadAsync(rig.Platform.Disk))?.Major);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_machine_s_saved_stop_counts_until_it_runs_again(bool runsAgain) => Rig.Run(async rig =>
    {
        var first = await StartMachineAsync(rig, _saving, isNew: true);
        await AddAsync(rig, first, group: 0);
        await AddAsync(rig, first, group: 1);
        await first.StopAsync();
        if (runsAgain)
        {
            // Like a release that ignores the file.
            var again = await StartMachineAsync(rig, runtime: null);
            await AddAsync(rig, again, group: 1);
            await again.StopAsync();
            await Assert.ThrowsAsync<ForeignStorageException>(() => StartMachineAsync(rig, _next));
            return;
        }

        var next = await StartMachineAsync(rig, _next);
        Assert.All(next.Replicas, replica => Assert.Equal(replica.Raft.Snapshot.Index, replica.Raft.Log.BaseIndex));
        Assert.Equal(2, await AddAsync(rig, next, group: 1));
        await next.StopAsync();
    });

    [Fact]
    public void No_command_runs_while_a_full_disk_keeps_the_record_of_the_former_runtime() => Rig.Run(async rig =>
    {
        await (await StartMachineAsync(rig, _old, isNew: true)).StopAsync();
        rig.Host.DiskFaults.CapacityBytes = 0;

        var refusal = await Assert.ThrowsAnyAsync<IOException>(() => StartMachineAsync(rig, _next));

        Assert.Contains("no room to record .NET 12", refusal.Message, StringComparison.Ordinal);
        Assert.True(DiskFullException.IsCauseOf(refusal));
    });

    [Fact]
    public void A_stop_on_a_full_disk_saves_nothing() => Rig.Run(async rig =>
    {
        var first = await StartMachineAsync(rig, _saving, isNew: true);
        await AddAsync(rig, first, group: 1);
        rig.Host.DiskFaults.CapacityBytes = 0;
        await first.StopAsync();
        rig.Host.DiskFaults.CapacityBytes = long.MaxValue;

        await Assert.ThrowsAsync<ForeignStorageException>(() => StartMachineAsync(rig, _next));
    });

    [Fact]
    public void A_command_that_has_not_run_before_a_saved_stop_prevents_no_start() => RunClass(_saving, async lab =>
    {
        await lab.LeadAsync(1);
        await lab.Client<Sum>().CallAsync(sum => sum.Add(5));
        await lab.RestAsync();
        await lab.Cluster.StopAsync(2);
        await lab.Cluster.StopAsync(3);
        var leader = lab.Server(1);
        var call = lab.Client<Sum>().CallAsync(sum => sum.Count());
        await lab.Rig.SleepAsync(LabCluster.ElectionTimeout * 3);
        Assert.True(leader.Replica.Raft.LastIndex > leader.Replica.Applied);
        await lab.Cluster.StopAsync(1);

        lab.Cluster.Runtime = _next;

        Assert.Null(await Record.ExceptionAsync(lab.Cluster.StartAsync));
        await Assert.ThrowsAnyAsync<ClerkException>(() => call);
    });

    [Fact]
    public void A_stop_before_the_replay_has_ended_saves_nothing() => RunClass(_old, async lab =>
    {
        await lab.Client<Sum>().CallAsync(sum => sum.Add(5));
        await lab.RestAsync();
        for (var id = 1; id <= 3; id++)
            await lab.Cluster.StopAsync(id);

        // Alone, it learns of no commit.
        lab.Cluster.Runtime = _saving;
        await lab.Cluster.StartAsync(1);
        await lab.Cluster.StopAsync(1);

        lab.Cluster.Runtime = _next;
        await Assert.ThrowsAsync<ForeignStorageException>(() => lab.Cluster.StartAsync(1));
    });

    private static void RunClass(RuntimeOptions runtime, Func<ClassLab, Task> test) =>
        ClassLab.Run<Sum>(test, lab => lab.Cluster.Runtime = runtime);

    private static async Task<List<string>> FilesAsync(ClassLab lab)
    {
        var disk = lab.Cluster.PlatformOf(1).Disk;
        List<string> files = [];
        foreach (var name in await disk.ListAsync())
            files.Add($"{name} {XxHash3.HashToUInt64(await StorageInspection.ReadAsync(disk, name))}");
        return files;
    }

    private static async Task<MachineNode<int>> StartMachineAsync(Rig rig, RuntimeOptions? runtime, bool isNew = false)
    {
        var self = new Member(new NodeId(1), rig.Host.Name, MemberRole.Voter);
        var options = new StoreNodeOptions(LabCluster.OptionsOf(self), "data", fault => Assert.Fail($"{fault}"))
        {
            MachineGroups = 2,
            Runtime = runtime,
        };
        options = options with
        {
            Server = options.Server with { Replica = options.Server.Replica with { FirstStart = FirstStart.Refused } },
        };
        if (isNew)
            await options.FoundAsync(self.Id, new Configuration([self]), rig.Platform.Disk);
        return await MachineNode<int>.StartAsync(
            options, new((_, _) => new LoopMachine<int>(new Counter())), rig.Platform);
    }

    private static async Task<int> AddAsync(Rig rig, MachineNode<int> node, int group)
    {
        var replica = node.Replicas[group];
        await rig.UntilAsync(() => replica.Raft.Role == Role.Leader, LabCluster.ElectionTimeout * 5);
        return (await replica.ProposeAsync("add"u8.ToArray())).Result;
    }

    private sealed class Counter : IStateMachine<int>
    {
        private int _count;

        public int Apply(LogIndex index, ReadOnlyMemory<byte> command) => ++_count;

        public int Query(ReadOnlyMemory<byte> query) => _count;

        public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(_count));

        public ISnapshotRestore BeginRestore() =>
            SmallState.Restore(state => _count = BitConverter.ToInt32(state.Span));
    }

    [ClassVersion(1)]
    private class Sum
    {
        private int _calls;

        protected long Total { get; set; }

        public virtual long Add(int amount) => Total += amount;

        public long Count() => Total + ++_calls;
    }

    /// <summary>Stands for the same source under a runtime that computes otherwise.</summary>
    [ClassVersion(1)]
    private sealed class SumOfNextRuntime : Sum
    {
        public override long Add(int amount) => Total += amount - 1;
    }
}
