using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Hosting.Threading;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Requests that touch much do so in short turns, and other callers get theirs in between.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The file is in memory.")]
public sealed class TurnLengthTests
{
    private const long Lease = 7;

    private static readonly RangeRequest _all = Below("k");

    private readonly CountingFile _file = new();

    private KvOptions OnDisk => new() { ValueMemory = new ValueMemory(200_000, () => _file) };

    [Fact]
    public void No_turn_does_much_more_than_a_slice_for_one_request() => Run(member =>
        RequireShortTurnsAsync(member, keys: 12_000, valueBytes: 1, () => member.Server.Turns.Total, most: 7_000));

    [Fact]
    public void A_turn_ends_after_a_few_reads_of_cold_values() => Run(
        member => RequireShortTurnsAsync(member, keys: 600, valueBytes: 2_000, () => _file.Reads, most: 10), OnDisk);

    [Fact]
    public void Lists_of_keys_and_deletions_read_no_value() => Run(
        async member =>
        {
            await member.FillAsync("k", keys: 2_000, valueBytes: 2_000);
            await member.CallAsync(Watch(_all));
            var before = new RangeRequest(_all) { Revision = member.Revision };

            await member.CallAsync(new RangeRequest(_all) { KeysOnly = true });
            Assert.Equal(0, _file.Reads);
            await member.CallAsync(Delete(_all));
            // The watch reads a few blocks of the history.
            Assert.InRange(_file.Reads, 0, 20);

            var past = (RangeResponse)(await member.CallAsync(before)).Responses[0];
            Assert.Equal(2_000, past.Kvs.Count(pair => pair.Value == Bytes(new('v', 2_000))));
        },
        OnDisk);

    [Fact]
    public void Long_reads_delay_neither_gets_nor_puts_and_end_with_their_callers() => Run(async member =>
    {
        await member.FillAsync("k", keys: 4_000);
        member.Server.Turns.LongReads.PostTurn =
            turn => member.Rig.World.After(TimeSpan.FromSeconds(1), () => member.Rig.Host.Post(turn));
        var compares = new TxnRequest { Compare = { Enumerable.Repeat(CompareAll(_all), 10) } };
        LabCall[] readers = [.. Enumerable.Range(0, 40).Select(_ => member.Begin(compares))];

        await member.CallAsync(new RangeRequest { Key = Bytes("k/999/k") });
        await member.CallAsync(new PutRequest { Key = Bytes("k/999/k"), Value = Bytes("other") });

        Assert.DoesNotContain(readers, reader => reader.End.IsCompleted);
        Assert.Equal(member.Server.StateMachine.Sizes.PausedReads / 2, member.Server.StateMachine.State.Pins.Count);
        Array.ForEach(readers[1..], reader => reader.Cancel());
        // It takes longer than a request may wait for the cluster, and it does not see the put.
        Assert.Null(await readers[0].End);
        Assert.True(((TxnResponse)readers[0].Responses[0]).Succeeded);
        Assert.Empty(member.Server.StateMachine.State.Pins);
    });

    [Fact]
    public void Long_transactions_leave_places_for_other_reads() => Run(async member =>
    {
        await member.FillAsync("k", keys: 4_000);
        var past = new RangeRequest(_all) { Revision = member.Revision - 3_000, Limit = 10 };
        member.Server.Turns.LongReads.PostTurn =
            turn => member.Rig.World.After(Rig.Ms(1), () => member.Rig.Host.Post(turn));
        var compares = new TxnRequest { Compare = { Enumerable.Repeat(CompareAll(_all), 30) } };
        LabCall[] readers = [.. Enumerable.Range(0, 20).Select(_ => member.Begin(compares))];

        Assert.Null(await member.Begin(past).End);

        Assert.DoesNotContain(readers, reader => reader.End.IsCompleted);
    });

    [Fact]
    public void A_get_overtakes_a_burst_of_lists_and_those_cost_nothing_once_cancelled() => Run(async member =>
    {
        await member.FillAsync("k", keys: 900);
        var turns = member.Server.Turns;
        turns.Reads.PostTurn = turn => member.Rig.World.After(Rig.Ms(1), () => member.Rig.Host.Post(turn));
        var before = turns.Total;
        LabCall[] lists = [.. Enumerable.Range(0, 300).Select(_ => member.Begin(_all))];

        Assert.Null(await member.Begin(new RangeRequest { Key = Bytes("k/1/k") }).End);
        Array.ForEach(lists, list => list.Cancel());
        await member.Rig.SleepAsync(Rig.Ms(1_000));

        Assert.InRange(turns.Total - before, 1, 6 * turns.SliceWork);
    });

    [Fact]
    public void Connections_take_turns_in_a_share()
    {
        var turns = new Queue<Action>();
        var share = new TurnBudget(new() { SliceWork = 2 }, turns.Enqueue).Reads;
        var order = "";
        foreach (var requests in (string[])["aaaaaa", "bb"])
        {
            var connection = new Queue<Action>();
            foreach (var request in requests)
                share.WhenBudget(() => Serve(request), connection);
        }

        while (turns.TryDequeue(out var turn))
        {
            order += ' ';
            turn();
        }

        Assert.Equal("aa ab ab aa ", order);

        void Serve(char request)
        {
            order += request;
            share.Spend(1);
        }
    }

    [Fact]
    public async Task The_work_of_short_turns_does_not_add_up()
    {
        using var loop = new LoopThread("test", _ => { });
        var share = new TurnBudget(new() { SliceWork = 3 }, _ => { }) { TurnNumber = () => loop.TurnNumber }.Applying;

        for (var turn = 0; turn < 10; turn++)
            await loop.RunAsync(() => share.Spend(2));
        Assert.True(share.HasBudget);

        await loop.RunAsync(() =>
        {
            share.Spend(2);
            share.Spend(1);
        });
        Assert.False(share.HasBudget);
    }

    private static async Task RequireShortTurnsAsync(
        MeteredMember member, int keys, int valueBytes, Func<long> count, long most)
    {
        await member.CallAsync(new LeaseGrantRequest { ID = Lease, TTL = 3_600 });
        await member.FillAsync("k", keys, valueBytes);
        await member.FillAsync("leased", keys, valueBytes, Lease);
        var filled = member.Revision;
        var (last, longest) = (count(), 0L);
        member.Rig.World.Scheduler.CallbackEnded += _ => (last, longest) = (count(), Math.Max(longest, count() - last));

        foreach (var request in HeavyRequests(filled))
        {
            await member.CallAsync(request);
            Assert.True(longest <= most, $"{longest} in one turn of {request.GetType().Name} {request}");
        }

        var watch = KvRequest.Watch(new KvScan(), member.Revision, TimeSpan.Zero);
        var revoked = await member.Server.ExecuteAsync(LabCluster.Command(watch));
        await member.Rig.SleepAsync(Rig.Moment);
        Assert.Equal(keys, revoked.Result.Events!.Changes.Count);
        Assert.InRange(longest, most / 3, most);
    }

    private static IEnumerable<IMessage> HeavyRequests(long filled)
    {
        var puts = Enumerable.Range(0, 128).Select(i => new PutRequest { Key = Bytes($"k/{i}/k"), PrevKv = true });
        yield return _all;
        yield return new RangeRequest(_all) { SortTarget = RangeRequest.Types.SortTarget.Value };
        yield return new TxnRequest { Compare = { CompareAll(_all) } };
        yield return new TxnRequest
        {
            Compare = { CompareAll(_all) },
            Success = { puts.Select(put => new RequestOp { RequestPut = put }) },
        };
        yield return new HashKVRequest();
        yield return new SnapshotRequest();
        yield return Watch(_all, from: 1);
        yield return new DeleteRangeRequest(Delete(_all)) { PrevKv = true };
        yield return new RangeRequest(_all) { Revision = filled };
        yield return new LeaseTimeToLiveRequest { ID = Lease, Keys = true };
        yield return new LeaseRevokeRequest { ID = Lease };
        yield return new CompactionRequest { Revision = filled + 3 };
    }

    private sealed class CountingFile : IScratchFile
    {
        private readonly Dictionary<long, byte[]> _places = [];

        public int Reads { get; private set; }

        public void Write(long offset, ReadOnlySpan<byte> bytes) => _places[offset] = bytes.ToArray();

        public void Read(long offset, Span<byte> destination)
        {
            Reads++;
            _places[offset].CopyTo(destination);
        }

        public void Dispose() => _places.Clear();
    }
}
