using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.Client;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A snapshot stores a shared record again for each object, so it may not fit into the heap.</summary>
public sealed class SharedRecordTests
{
    private const int HeapBytes = 8 << 20;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_stays_until_a_command_frees_memory_also_after_a_restart(bool hasShadow) => Run(
        hasShadow,
        async lab =>
        {
            await lab.Client<Fleet>().CallAsync(f => f.RollOut(1000, 4000));
            var before = lab.Server(1).Replica.Raft.Snapshot;
            for (var start = 0; start < 2; start++)
            {
                await lab.RestAsync();
                await lab.DeployAsync<Fleet>(1);
                lab.Server(1).Replica.Snapshots.TakeNow();
                await lab.RestAsync();
                Assert.Equal(before, lab.Server(1).Replica.Raft.Snapshot);
                Assert.Contains("the field _devices.Target.Notes", Assert.Single(lab.Faults), StringComparison.Ordinal);
            }

            var refusal = await Assert.ThrowsAnyAsync<ClerkException>(
                async () => await lab.Clerk.ReadSnapshotAsync(lab.Cluster.AddressOf(1)).GetAsyncEnumerator()
                    .MoveNextAsync());
            Assert.Contains("the state is too large", refusal.Message, StringComparison.Ordinal);
            await new ReplicatedClient<Fleet>(lab.Cluster.NewClerk()).CallAsync(f => f.Withdraw());
            await lab.RestAsync();
            Assert.Empty(lab.Faults);
            Assert.NotEqual(before, lab.Server(1).Replica.Raft.Snapshot);
        });

    [Fact]
    public void A_version_that_would_reload_such_a_state_waits() => Run(hasShadow: false, async lab =>
    {
        await lab.Client<Fleet>().CallAsync(f => f.RollOut(1000, 4000));
        await lab.DeployAsync<WithField>(1, 2, 3);
        Assert.Contains("too large", lab.Cluster.Leader.Class!.Leader.Obstacle, StringComparison.Ordinal);
        await lab.Client<Fleet>().CallAsync(f => f.Withdraw());
        await lab.RestAsync();
        Assert.Equal([2, 2, 2], lab.Versions);
    });

    [Fact]
    public void A_state_beyond_the_limit_of_a_class_is_saved_if_it_fits() => Run(hasShadow: true, async lab =>
    {
        await lab.Client<Fleet>().CallAsync(f => f.RollOut(1000, 2000));
        await lab.RestAsync();
        lab.Server(1).Replica.Snapshots.TakeNow();
        await lab.RestAsync();
        Assert.InRange(lab.Server(1).Replica.Snapshots.NewestBytes, 2_000_000, 2_100_000);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void A_snapshot_is_refused_if_the_rest_of_the_program_leaves_no_room_to_load_it()
    {
        var code = ReplicatedClass.ForServer(typeof(Fleet));
        var instance = code.Create();
        instance.Run(code.Find("RollOut")!.Encode([1000, 2000], code.Rules));
        var snapshot = instance.TakeSnapshot();
        code.Heap = new SmallHeap(usedBytes: HeapBytes);
        var refusal = Assert.Throws<InsufficientMemoryException>(() => code.Check(snapshot, code.Newest));
        Assert.Contains("the field _devices.Target.Notes", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_long_string_is_loaded_once()
    {
        var code = ReplicatedClass.ForServer(typeof(Fleet));
        var instance = code.Create();
        instance.Run(code.Find("RollOut")!.Encode([2, 2000], code.Rules));
        var devices = ((Fleet)code.Load(instance.Save()).Value).Devices;
        Assert.Same(devices[0].Target.Notes, devices[1].Target.Notes);
    }

    [Theory]
    [InlineData(300, 1)]
    [InlineData(10, 0)]
    public void A_test_warns_of_a_long_shared_value(int length, int count)
    {
        List<string> warnings = [];
        new ClassTest<Fleet>().Call((f, _) => f.RollOut(50, length)).WithoutAwkwardArguments()
            .Excuse("Fleet.Withdraw").OnWarning(warnings.Add).Run(lastSeed: 1);
        Assert.Equal(count, warnings.Count);
        Assert.All(warnings, text => Assert.Contains("in the field _devices.Target. ", text, StringComparison.Ordinal));
    }

    private static void Run(bool hasShadow, Func<ClassLab, Task> test) => ClassLab.Run<Fleet>(test, lab =>
    {
        lab.MemoryBytes = HeapBytes;
        lab.Heap = new SmallHeap(usedBytes: 0);
        lab.Serving = lab.Serving with { KeepsShadow = hasShadow };
    });

    private sealed class SmallHeap(long usedBytes) : Heap
    {
        public override long LimitBytes => HeapBytes;

        public override long UsedBytes => usedBytes;

        public override void Collect()
        {
        }
    }

    private sealed record Firmware(string Notes);

    private sealed record Device(Firmware Target);

    [ClassVersion(1)]
    private class Fleet
    {
        private List<Device> _devices = [];

        public List<Device> Devices => _devices;

        public void RollOut(int devices, int length)
        {
            var firmware = new Firmware(new string('n', length));
            _devices = [.. Enumerable.Range(0, devices).Select(_ => new Device(firmware))];
        }

        [FreesMemory]
        public void Withdraw() => _devices.Clear();
    }

    [ClassVersion(2)]
    private sealed class WithField : Fleet
    {
        public int Added { get; set; }
    }
}
