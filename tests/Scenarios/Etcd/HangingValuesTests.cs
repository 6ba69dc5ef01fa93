using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Sim.World;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A store is larger than its memory, and the disk with its values hangs. Its log has another disk.</summary>
public sealed class HangingValuesTests
{
    private const int LimitBytes = 4 << 20;
    private const int ValueBytes = 16 << 10;
    private const int Keys = 300;

    private static readonly TimeSpan _shortHang = TimeSpan.FromSeconds(2);
    private static readonly ByteString _cold = Bytes("k/0/k");
    private static readonly ByteString _warm = Bytes("warm/0/k");

    // Of the values alone. The member takes no snapshots, so its log would fill it.
    private readonly MemoryAccount _account = new(LimitBytes);
    private readonly List<string> _blockingCalls = [];
    private SimNode _host = null!;

    public static TheoryData<string> Readers => ["get", "range", "past", "compare", "watch", "snapshot"];

    [Theory]
    [MemberData(nameof(Readers))]
    public void A_read_of_moved_values_waits_while_others_are_served(string reader) => RunHanging(async member =>
    {
        var waiting = member.Begin(RequestOf(reader));
        var warm = await member.CallAsync(new RangeRequest { Key = _warm });
        await member.CallAsync(new PutRequest { Key = _cold, Value = Bytes("short") });

        Assert.Equal(ValueBytes, ((RangeResponse)warm.Responses[0]).Kvs[0].Value.Length);
        Assert.False(waiting.End.IsCompleted);
        Assert.Equal(1, member.Server.Reads.Loads.Count);
        await RepairAsync(member);
        await RequireAnswerAsync(reader, waiting);
    });

    [Fact]
    public void A_command_that_needs_a_moved_value_waits_before_it_begins() => RunHanging(async member =>
    {
        var put = member.Begin(new PutRequest { Key = _cold, Value = Bytes("new"), PrevKv = true });
        await member.Rig.SleepAsync(Rig.Moment);

        await member.CallAsync(new RangeRequest { Key = _warm, Serializable = true });
        Assert.False(put.End.IsCompleted);
        await RepairAsync(member);
        Assert.Null(await put.End);
        Assert.Equal(ValueBytes, ((PutResponse)put.Responses[0]).PrevKv.Value.Length);
    });

    [Fact]
    public void A_transaction_does_not_wait_for_the_value_of_a_branch_that_it_skips() => RunHanging(async member =>
    {
        var update = await member.CallAsync(new TxnRequest
        {
            Compare = { new Compare { Key = _cold, Target = Compare.Types.CompareTarget.Version, Version = 1 } },
            Success = { new RequestOp { RequestPut = new() { Key = _cold, Value = Bytes("new") } } },
            Failure = { new RequestOp { RequestRange = new() { Key = _cold } } },
        });

        Assert.True(((TxnResponse)update.Responses[0]).Succeeded);
    });

    [Theory]
    [InlineData("range")]
    [InlineData("commands")]
    public void Neighbours_among_the_moved_values_share_a_wait(string reader) => RunHanging(async member =>
    {
        const int Values = 60;
        _host.DiskFaults.ValuesLatency = Rig.Ms(1);
        var loads = member.Server.StateMachine.State.Scratch!;
        var before = loads.Reads;

        if (reader == "range")
            await member.CallAsync(new RangeRequest(Below("k")) { Limit = Values });
        else
            await member.BeginAllAsync(Values, key => new PutRequest { Key = Bytes($"k/{key}/k"), PrevKv = true });

        // Each attempt counts as a read.
        Assert.InRange(loads.Reads - before, 1, Values / 3);
    });

    [Fact]
    public void Commands_wait_when_a_tenth_of_the_heap_is_unwritten() => RunHanging(async member =>
    {
        var revision = member.Revision;
        await member.FillAsync("more", keys: 50, ValueBytes);

        Assert.InRange(member.Revision - revision, 20, 30);
        Assert.InRange(_account.BytesOf(MemoryUse.Values), 0, (LimitBytes * 55 / 100) + ValueBytes);
        await RepairAsync(member);
        Assert.Equal(revision + 50, member.Revision);
        Assert.InRange(_account.BytesOf(MemoryUse.Values), 0, _account.ValueCapacityBytes);
    });

    [Fact]
    public void A_command_that_reaches_that_bound_halfway_holds_no_read() => RunHanging(async member =>
    {
        const int Puts = 100;
        var values = member.Server.StateMachine.State.Scratch!.Memory;
        await member.CallAsync(Watch(Below("idle")));

        for (var round = 0; round < 8; round++)
        {
            var puts = Enumerable.Range(0, Puts).Select(key => new RequestOp
            {
                RequestPut = new() { Key = Bytes($"more/{round}/{key}"), Value = Bytes(new('v', 1500)) },
            });
            member.Begin(new TxnRequest { Success = { puts } });
        }

        await member.Rig.SleepAsync(Rig.Moment);

        Assert.True(values.IsCongested);
        Assert.True(member.Server.Replica.Applied < member.Server.Replica.Raft.CommitIndex);
        await member.CallAsync(new RangeRequest { Key = _warm, Serializable = true });
    });

    [Fact]
    public void A_long_revision_waits_for_the_memory_of_values_that_are_leaving() => Run(async member =>
    {
        const int Deleted = 5_000;
        await member.FillAsync("k", Deleted);
        var watch = await member.CallAsync(Watch(Below("k")));
        member.Server.Node.Memory.OverdueValueBytes = long.MaxValue;

        await member.CallAsync(Delete(Below("k")));
        member.Server.Node.Memory.OverdueValueBytes = 0;
        await member.Rig.SleepAsync(LabCluster.ElectionTimeout);

        Assert.Equal(Deleted, ((WatchResponse)watch.Responses[^1]).Events.Count);
    });

    [Fact]
    public void Values_that_cannot_leave_take_the_memory_of_clients_work() => RunHanging(async member =>
    {
        var before = _account.UnreservedBytes;
        _account.Add(MemoryUse.Watches, LimitBytes / 4);
        member.Server.Evictor!.Schedule();
        await member.Rig.SleepAsync(Rig.Moment);

        Assert.InRange(before - _account.UnreservedBytes, LimitBytes * 38 / 100, LimitBytes * 42 / 100);
        await RepairAsync(member);
        Assert.Equal(LimitBytes / 4, before - _account.UnreservedBytes);
    });

    [Fact]
    public void Short_commands_go_on_while_values_give_way_to_another_use() => RunHanging(async member =>
    {
        _account.Add(MemoryUse.Watches, LimitBytes / 4);
        member.Server.Evictor!.Schedule();
        await member.Rig.SleepAsync(Rig.Moment);

        Assert.True(member.Server.StateMachine.State.Scratch!.Memory.IsCongested);
        await member.CallAsync(new PutRequest { Key = Bytes("short"), Value = Bytes("value") });
    });

    [Theory]
    [InlineData("watch")]
    [InlineData("snapshot")]
    public void A_stream_outlasts_a_long_hang_of_the_only_member(string reader) => RunHanging(async member =>
    {
        var hang = 2 * new TimeSpan(member.Server.Replica.Condition.Grace);
        _host.DiskFaults.ValuesLatency = hang;
        var stream = member.Begin(RequestOf(reader));
        await member.Rig.SleepAsync(Rig.Moment);
        _host.DiskFaults.Repair();

        await member.Rig.SleepAsync(2 * hang);

        await RequireAnswerAsync(reader, stream);
    });

    [Fact]
    public void A_watch_that_waits_in_vain_ends_if_its_client_can_move() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            Etcd = new(),
            Configure = options => options with
            {
                KeyValue = new() { ValueMemory = new(0, ((SimStorage)rig.Host.Storage).CreateScratchFile) },
            },
        };
        await cluster.StartAsync();
        var member = new MeteredMember(rig, cluster.Leader, cluster.EtcdOf(cluster.Leader));
        await member.FillAsync("k", keys: 1, ValueBytes);
        var grace = new TimeSpan(member.Server.Replica.Condition.Grace);
        rig.Host.DiskFaults.ValuesLatency = 2 * grace;

        var watch = member.Begin(RequestOf("watch"));

        await rig.SleepAsync(grace - Rig.Moment);
        Assert.False(watch.End.IsCompleted);
        await rig.SleepAsync(2 * Rig.Moment);
        Assert.Equal(GrpcStatus.Unavailable, (await watch.End)!.Status);
    });

    [Fact]
    public void A_short_revision_that_waits_for_the_disk_needs_no_memory() => RunHanging(async member =>
    {
        _host.DiskFaults.Repair();
        var value = Bytes(new('v', 1024));
        await member.CallAsync(new TxnRequest
        {
            Success =
            {
                new RequestOp { RequestPut = new() { Key = Bytes("pair/1"), Value = Bytes("short") } },
                new RequestOp { RequestPut = new() { Key = Bytes("pair/2"), Value = value } },
            },
        });
        var revision = member.Revision;
        await member.FillAsync("more", Keys, ValueBytes);
        _host.DiskFaults.ValuesLatency = _shortHang;
        var watch = member.Begin(Watch(Below("pair"), from: revision));

        var readers = member.Server.StateMachine.PausedEventReaders;
        await member.Rig.UntilAsync(() => readers.Any(reader => reader.IsWithinRevision), 2 * _shortHang);

        Assert.False(readers.Single().IsWithinLongRevision);
        await RepairAsync(member);
        Assert.Equal(2, ((WatchResponse)watch.Responses[^1]).Events.Count);
    });

    private static async Task RequireAnswerAsync(string reader, LabCall call)
    {
        if (reader == "watch")
            Assert.True(call.Responses.Cast<WatchResponse>().Sum(response => response.Events.Count) >= Keys);
        else
            Assert.Null(await call.End);
    }

    private static IMessage RequestOf(string reader) => reader switch
    {
        "get" => new RangeRequest { Key = _cold },
        "range" => Below("k"),
        "past" => new RangeRequest { Key = _cold, Revision = Keys / 2 },
        "compare" => new TxnRequest { Compare = { CompareAll(Below("k")) } },
        "watch" => Watch(Below("k"), from: 1),
        _ => new SnapshotRequest(),
    };

    private async Task RepairAsync(MeteredMember member)
    {
        _host.DiskFaults.Repair();
        await member.Rig.SleepAsync(_shortHang + Rig.Moment);
    }

    private void RunHanging(Func<MeteredMember, Task> test) => Run(
        async member =>
        {
            _host = member.Rig.Host;
            _host.DiskFaults.Blocked = _blockingCalls.Add;
            await member.FillAsync("k", Keys, ValueBytes);
            await member.FillAsync("warm", keys: 1, ValueBytes);
            Assert.True(member.Server.StateMachine.IsCold(new KvKey(_cold.Span)));
            _host.DiskFaults.ValuesLatency = _shortHang;
            await test(member);
            Assert.Empty(_blockingCalls);
        },
        new KvOptions
        {
            ValueMemory = new ValueMemory(long.MaxValue, () => ((SimStorage)_host.Storage).CreateScratchFile())
            {
                Account = _account,
            },
        });
}
