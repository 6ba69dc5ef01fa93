using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A slow reader keeps only so much of the history that others write and compact.</summary>
public sealed class SlowReaderTests
{
    private static readonly KvOptions _withQuota = new() { Limits = new() { MaxStoreBytes = 1_000_000 } };

    [Fact]
    public void A_snapshot_fails_when_it_keeps_more_new_history_than_the_quota() => Run(
        async member =>
        {
            await member.BeginAllAsync(200, _ => Put(valueBytes: 10_000));
            var call = await BeginStalledAsync(member, new SnapshotRequest());

            await OverwriteAndCompactAsync(member, times: 90, valueBytes: 10_000);
            Assert.NotEmpty(member.Server.StateMachine.State.Pins);
            await OverwriteAndCompactAsync(member, times: 20, valueBytes: 10_000);

            Assert.Empty(member.Server.StateMachine.State.Pins);
            // Kestrel resets a stream whose flush is cancelled, so its client would not see the error.
            Assert.False(call.Cancellation.IsCancellationRequested);
            call.Resume();
            Assert.Contains("more than 1000000 bytes", (await call.End)!.Message, StringComparison.Ordinal);
        },
        _withQuota);

    [Fact]
    public void A_snapshot_fails_when_that_history_takes_a_tenth_of_the_heap() => Run(
        async member =>
        {
            await member.FillAsync("k", keys: 300, valueBytes: 1_000);
            var call = await BeginStalledAsync(member, new SnapshotRequest());

            await OverwriteAndCompactAsync(member, times: 2_000, valueBytes: 1);
            Assert.NotEmpty(member.Server.StateMachine.State.Pins);
            await OverwriteAndCompactAsync(member, times: 15_000, valueBytes: 1);

            Assert.Empty(member.Server.StateMachine.State.Pins);
            call.Resume();
            Assert.Contains("600000 bytes of memory", (await call.End)!.Message, StringComparison.Ordinal);
        },
        new KvOptions { Memory = new MemoryAccount(6_000_000) });

    [Theory]
    [InlineData(false, "compacted key history")]
    [InlineData(true, "request timed out")]
    public void A_long_read_fails_at_its_next_slice(bool compares, string error) => Run(
        async member =>
        {
            await member.FillAsync("k", keys: 3_000);
            var turnTime = TimeSpan.FromSeconds(20);
            member.Server.Turns.LongReads.PostTurn =
                turn => member.Rig.World.After(turnTime, () => member.Rig.Host.Post(turn));
            var request = compares
                ? new TxnRequest { Compare = { Enumerable.Repeat(CompareAll(Below("k")), 20) } }
                : (IMessage)Below("k");
            member.Server.Turns.LongReads.Spend(member.Server.Turns.SliceWork);
            var call = await BeginStalledAsync(member, request);

            await OverwriteAndCompactAsync(member, times: 110, valueBytes: 10_000);
            await member.Rig.SleepAsync(turnTime);

            Assert.True(call.End.IsCompleted);
            Assert.Empty(member.Server.StateMachine.State.Pins);
            Assert.Contains(error, (await call.End)!.Message, StringComparison.Ordinal);
        },
        _withQuota with { Limits = _withQuota.Limits with { MaxScanItems = 100 } });

    private static PutRequest Put(int valueBytes) => new() { Key = Bytes("hot"), Value = Bytes(new('v', valueBytes)) };

    private static async Task<LabCall> BeginStalledAsync(MeteredMember member, IMessage request)
    {
        var call = member.Begin(request);
        call.IsStalled = true;
        await member.Rig.SleepAsync(Rig.Moment);
        Assert.NotEmpty(member.Server.StateMachine.State.Pins);
        return call;
    }

    private static async Task OverwriteAndCompactAsync(MeteredMember member, int times, int valueBytes)
    {
        await member.BeginAllAsync(times, _ => Put(valueBytes));
        await member.CallAsync(new CompactionRequest { Revision = member.Revision });
    }
}
