using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Values fill their memory, and then another use grows.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The file is in memory.")]
public sealed class EvictionTests
{
    private const int LimitBytes = 16 << 20;
    private const int ValueBytes = 1_024;

    private readonly MemoryAccount _account = new(LimitBytes);
    private readonly LabScratchFile _file = new();

    private long ExcessBytes => _account.BytesOf(MemoryUse.Values) - _account.ValueCapacityBytes;

    [Fact]
    public void The_values_give_way_in_short_turns_and_their_writes_count_as_work() => RunFull(async member =>
    {
        var (writes, work) = (_file.Writes, member.Server.Turns.Total);
        var (last, longest) = (writes, 0);
        member.Rig.World.Scheduler.CallbackEnded +=
            _ => (last, longest) = (_file.Writes, Math.Max(longest, _file.Writes - last));

        _account.Add(MemoryUse.Watches, 2_000 * ValueBytes);
        await member.FillAsync("next", keys: 1, ValueBytes);

        Assert.InRange(longest, 1, 150);
        Assert.InRange(_file.Writes - writes, 1_900, 2_100);
        Assert.InRange(member.Server.Turns.Total - work, 20_000, 200_000);
    });

    [Fact]
    public void The_values_keep_pace_with_a_use_that_grows_fast() => RunFull(async member =>
    {
        const int StepBytes = 256 * ValueBytes;
        var (writes, most) = (_file.Writes, 0L);
        member.Rig.World.Scheduler.CallbackEnded += _ =>
        {
            if (_file.Writes == writes || _account.BytesOf(MemoryUse.Watches) >= 3 << 20)
                return;
            writes = _file.Writes;
            most = Math.Max(most, _account.TotalBytes);
            _account.Add(MemoryUse.Watches, StepBytes);
        };

        _account.Add(MemoryUse.Watches, LimitBytes / 10);
        await member.FillAsync("next", keys: 1, ValueBytes);

        Assert.InRange(most, 1, LimitBytes * 56 / 100);
        Assert.InRange(_account.BytesOf(MemoryUse.Watches), 3 << 20, 4 << 20);
    });

    [Fact]
    public void The_values_give_way_to_a_list_although_nobody_writes() => RunFull(async member =>
    {
        member.Begin(new RangeRequest(Below("k")) { KeysOnly = true }).IsStalled = true;
        await member.Rig.SleepAsync(Rig.Moment);

        Assert.InRange(_account.BytesOf(MemoryUse.Answers), 300_000, 600_000);
        Assert.InRange(ExcessBytes, -100_000, 0);
    });

    [Fact]
    public void The_values_give_way_to_watches_although_nobody_writes_or_lists() => RunFull(async member =>
    {
        await member.BeginAllAsync(500, _ => Watch(Below("k")));
        await member.Rig.SleepAsync(LabCluster.ElectionTimeout);

        Assert.InRange(_account.BytesOf(MemoryUse.Watches), 200_000, LimitBytes);
        Assert.InRange(ExcessBytes, -100_000, 0);
    });

    [Fact]
    public void Another_store_takes_over_from_a_shard_that_stops_while_it_evicts() => Run(
        async member =>
        {
            await member.FillAsync("k", keys: 100, 30 * ValueBytes);
            var replica = new LabCluster(member.Rig, 1).OptionsOf(1).Replica;
            var options = new KvOptions { ValueMemory = member.Server.StateMachine.State.Scratch!.Memory };
            var shard = await KvServer.StartAsync(member.Server.Node, new GroupId(7), replica, options);

            _account.Add(MemoryUse.Watches, LimitBytes / 5);
            shard.Evictor!.Schedule();
            shard.Dispose();
            await member.Rig.SleepAsync(Rig.Moment);

            Assert.InRange(ExcessBytes, -100_000, 0);
        },
        LimitedOptions());

    [Fact]
    public void A_write_that_fails_between_requests_stops_the_member()
    {
        MeteredMember? failed = null;

        // The rig ends with the fault of its member.
        var fault = Record.Exception(() => RunFull(async member =>
        {
            failed = member;
            _file.IsFull = true;
            member.Begin(new RangeRequest(Below("k")) { KeysOnly = true }).IsStalled = true;
            await member.Rig.SleepAsync(Rig.Moment);
        }));

        Assert.Contains("No space left", fault?.Message, StringComparison.Ordinal);
        Assert.True(failed!.Server.Replica.IsStopped);
    }

    [Fact]
    public void Values_stay_in_memory_while_the_disk_is_full_and_move_when_it_has_room() => RunFull(async member =>
    {
        _file.IsFull = true;
        _file.ErrorCode = 28;
        await member.FillAsync("more", keys: 300, ValueBytes);
        Assert.True(ExcessBytes > 0);

        _file.IsFull = false;
        await member.Rig.SleepAsync(2 * member.Server.Replica.Raft.Options.ElectionTimeout);

        Assert.False(member.Server.Replica.IsStopped);
        Assert.InRange(ExcessBytes, long.MinValue, 0);
    });

    [Fact]
    public void A_full_disk_counts_as_full_while_a_write_is_tried_again() => RunFull(async member =>
    {
        var values = member.Server.StateMachine.State.Scratch!.Memory;
        _file.IsFull = true;
        _file.ErrorCode = 28;
        _account.Add(MemoryUse.Watches, LimitBytes / 5);
        member.Server.Evictor!.Schedule();
        await member.Rig.SleepAsync(Rig.Moment);

        values.Retry();

        Assert.True(values.IsOverflowing);
    });

    [Fact]
    public void A_closed_shard_lets_go_of_its_values_in_several_turns() => Run(
        async member =>
        {
            const int Values = 10_000;
            var memory = member.Server.StateMachine.State.Scratch!.Memory;
            var shard = new ScratchSpace(memory);
            var values = Enumerable.Range(0, Values).Select(_ => new MovableBytes(shard, [1], 1)).ToArray();

            shard.Close();

            Assert.InRange(memory.Bytes, Values / 2, Values);
            // The value at which the walk has paused leaves meanwhile.
            values[Values - memory.Bytes].Drop();
            await member.Rig.SleepAsync(Rig.Moment);
            Assert.Equal(0, memory.Bytes);
        },
        new KvOptions { ValueMemory = new ValueMemory(LimitBytes, () => _file) });

    private void RunFull(Func<MeteredMember, Task> test) => Run(
        async member =>
        {
            await member.FillAsync("k", keys: 3_200, ValueBytes);
            Assert.InRange(_file.Writes, 1, 1_000);
            await test(member);
        },
        LimitedOptions());

    private KvOptions LimitedOptions() => new()
    {
        Memory = _account,
        ValueMemory = new ValueMemory(long.MaxValue, () => _file) { Account = _account },
    };
}
