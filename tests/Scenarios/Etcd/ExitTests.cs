using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Every answer is counted until its client has taken it, and a slow client harms only itself.</summary>
public sealed class ExitTests
{
    private const long LimitBytes = 10_000_000;
    private const int ValueBytes = 50_000;
    private const int Calls = 200;

    private static readonly RangeRequest _get = new() { Key = Bytes("big/0/k") };
    private static readonly TimeSpan _stallTimeout = new RpcOptions().StallTimeout;

    [Theory]
    [InlineData("get")]
    [InlineData("serializable get")]
    [InlineData("range")]
    [InlineData("failed compare")]
    [InlineData("put with its previous value")]
    [InlineData("list of leases")]
    [InlineData("keys of a lease")]
    public void A_paused_client_holds_only_its_share_and_gets_every_answer_later(string kind) => Run(async member =>
    {
        var request = await PrepareAsync(member, kind);
        var connection = new ClientConnection();
        var calls = Begin(member, request, connection, Calls, isStalled: true);
        await member.Rig.SleepAsync(10 * Rig.Moment);

        var built = calls.SelectMany(call => call.Responses).ToList();
        Assert.InRange(built.Count, 1, Calls / 10);
        Assert.InRange(AnswerBytes(member), built.Sum(response => response.CalculateSize()), LimitBytes / 8);
        Assert.Null(await member.Begin(request).End);
        IMessage[] small = [new PutRequest { Key = Bytes("a") }, new RangeRequest { Key = Bytes("a") }];
        foreach (var other in small.Append(new LeaseGrantRequest { TTL = 60 }))
            Assert.Null(await Begin(member, other, connection, count: 1, isStalled: false)[0].End);

        calls.ForEach(call => call.Resume());
        Assert.All(await Task.WhenAll(calls.Select(call => call.End)), Assert.Null);
        Assert.Equal(0, AnswerBytes(member));
    });

    [Fact]
    public void Many_observers_of_a_long_value_wait_for_room_and_all_get_it() => Run(async member =>
    {
        var connection = new ClientConnection();
        var observers = Enumerable.Range(0, Calls).Select(_ => new LabCall(
            member.Services, new LeaderRequest { Name = Bytes("big") }, login: null,
            path: "/v3electionpb.Election/Observe", connection: connection, isStalled: true)).ToList();
        await member.Rig.SleepAsync(10 * Rig.Moment);
        Assert.InRange(observers.Sum(call => call.Responses.Count), 1, Calls / 10);

        observers.ForEach(call => call.Resume());
        await member.Rig.SleepAsync(10 * Rig.Moment);

        Assert.All(
            observers,
            call => Assert.Equal(ValueBytes, ((LeaderResponse)Assert.Single(call.Responses)).Kv.Value.Length));
        Assert.Equal(0, AnswerBytes(member));
    });

    [Fact]
    public void Many_paused_connections_leave_room_for_another_one() => Run(async member =>
    {
        for (var connections = 0; connections < 15; connections++)
            Begin(member, _get, new ClientConnection(), Calls, isStalled: true);
        await member.Rig.SleepAsync(10 * Rig.Moment);

        Assert.InRange(AnswerBytes(member), 15 * ValueBytes, LimitBytes * 4 / 10);
        Assert.True((await member.CallAsync(_get)).End.IsCompleted);
    });

    [Fact]
    public void Many_paused_connections_leave_a_full_node_most_of_its_memory_for_requests() => Run(async member =>
    {
        var account = member.Services.Memory;
        account.Add(MemoryUse.Connections, account.FreeBytesForWork(isSmall: false));
        var freeBytes = account.FreeBytesForWork(isSmall: true);

        var calls = Enumerable.Range(0, 50)
            .SelectMany(_ => Begin(member, _get, new ClientConnection(), count: 1, isStalled: true)).ToList();
        await member.Rig.SleepAsync(10 * Rig.Moment);

        Assert.InRange(account.FreeBytesForWork(isSmall: true), freeBytes / 2, freeBytes - ValueBytes);
        calls.ForEach(call => call.Resume());
        Assert.All(await Task.WhenAll(calls.Select(call => call.End)), Assert.Null);
    });

    [Fact]
    public void One_paused_connection_does_not_hold_up_the_gets_of_another_in_a_full_node() => Run(async member =>
    {
        var account = member.Services.Memory;
        account.Add(MemoryUse.Connections, account.FreeBytesForWork(isSmall: false));
        Begin(member, _get, new ClientConnection(), Calls, isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);

        Assert.True((await member.CallAsync(_get)).End.IsCompleted);
    });

    [Fact]
    public void A_page_is_served_while_large_calls_are_refused() => Run(async member =>
    {
        await member.FillAsync("page", keys: 500, valueBytes: 200);
        var account = member.Services.Memory;
        account.Add(MemoryUse.Connections, account.FreeBytesForWork(isSmall: false));

        var page = await member.CallAsync(Below("page"));

        Assert.Equal(500, ((RangeResponse)Assert.Single(page.Responses)).Kvs.Count);
    });

    [Fact]
    public void Room_that_becomes_free_goes_to_the_waiter_and_not_to_a_newcomer() => Run(async member =>
    {
        var queue = member.Services.Answers;
        var everything = new AnswerSize(LimitBytes * 4 / 10, LimitBytes * 4 / 10);
        using var holder = new Reservation(queue, await member.CallAsync(_get));
        using var waiter = new Reservation(queue, await member.CallAsync(_get));
        using var newcomer = new Reservation(queue, await member.CallAsync(_get));
        Assert.True(await queue.AdmitAsync(holder, everything));
        _ = queue.AdmitAsync(waiter, everything).AsTask();

        holder.Dispose();
        _ = queue.AdmitAsync(newcomer, everything).AsTask();
        await member.Rig.SleepAsync(Rig.Moment);

        Assert.Equal((true, false), (waiter.IsHeld, newcomer.IsHeld));
    });

    [Fact]
    public void One_long_list_does_not_hold_up_the_other_calls_of_its_connection() => Run(async member =>
    {
        await member.FillAsync("list", keys: 40, ValueBytes);
        var connection = new ClientConnection();
        Begin(member, Below("list"), connection, count: 1, isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);

        var others = Begin(member, _get, connection, Calls, isStalled: false);
        await member.Rig.SleepAsync(10 * Rig.Moment);

        Assert.InRange(AnswerBytes(member), 40 * ValueBytes, 45 * ValueBytes);
        Assert.All(others, call => Assert.Single(call.Responses));
    });

    [Fact]
    public void A_paused_client_does_not_hold_up_the_gets_of_another_that_reads_a_list() => Run(async member =>
    {
        await member.FillAsync("list", keys: 4, ValueBytes);
        var other = new ClientConnection();
        Begin(member, Below("list"), other, count: 1, isStalled: true);
        Begin(member, _get, new ClientConnection(), Calls, isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);

        var get = Begin(member, _get, other, count: 1, isStalled: false)[0];
        await member.Rig.SleepAsync(Rig.Moment);

        Assert.Single(get.Responses);
    });

    [Fact]
    public void A_stalled_list_gives_way_to_the_retry_of_one_that_was_refused() => Run(async member =>
    {
        await member.FillAsync("list", keys: 40, ValueBytes);
        var stalled = Begin(member, Below("list"), new ClientConnection(), count: 1, isStalled: true)[0];
        await member.Rig.SleepAsync(_stallTimeout);
        var account = member.Services.Memory;
        var excess = account.FreeBytesForWork(isSmall: false) - (20 * ValueBytes);
        account.Add(MemoryUse.Connections, Math.Max(0, excess));

        Assert.Equal("etcdserver: too many requests", (await member.Begin(Below("list")).End)?.Message);
        await member.Rig.SleepAsync(10 * Rig.Moment);

        Assert.True(stalled.End.IsCompleted);
        Assert.Null(await member.Begin(Below("list")).End);
    });

    [Fact]
    public void A_paused_client_keeps_its_call_while_nothing_waits_for_the_memory() => Run(async member =>
    {
        var call = Begin(member, _get, new ClientConnection(), count: 1, isStalled: true)[0];

        await member.Rig.SleepAsync(10 * _stallTimeout);
        call.Resume();

        Assert.Null(await call.End);
    });

    [Fact]
    public void Stalled_callers_of_a_proxy_give_way_after_the_time_out_and_no_write_is_denied() => Run(async member =>
    {
        var put = await PrepareAsync(member, "put with its previous value");
        var before = member.Revision;
        var proxy = new ClientConnection();
        var stalled = Begin(member, put, proxy, count: 5, isStalled: true);
        var reading = Begin(member, _get, proxy, count: 1, isStalled: false)[0];

        await member.Rig.SleepAsync(0.9 * _stallTimeout);
        Assert.DoesNotContain(stalled.Append(reading), call => call.End.IsCompleted);
        await member.Rig.SleepAsync(0.2 * _stallTimeout);

        Assert.Null(await reading.End);
        Assert.Equal(before + 5, member.Revision);
        foreach (var call in stalled)
            Assert.Equal(GrpcStatus.Unavailable, (await call.End)?.Status);
        Assert.Equal(5, member.Services.Refusals[RefusalCause.StalledClient]);
    });

    [Fact]
    public void A_write_whose_answer_has_no_room_is_refused_before_it_is_applied() => Run(async member =>
    {
        var put = await PrepareAsync(member, "put with its previous value");
        var before = member.Revision;
        member.Services.Memory.Add(MemoryUse.Connections, LimitBytes);

        var failure = await member.Begin(put).End;

        Assert.Equal("etcdserver: too many requests", failure?.Message);
        Assert.Equal(before, member.Revision);
        Assert.Equal(1, member.Services.Refusals[RefusalCause.AnswerMemory]);
    });

    [Fact]
    public void A_client_that_leaves_frees_its_share_and_its_waiting_writes_are_not_applied() => Run(async member =>
    {
        var put = await PrepareAsync(member, "put with its previous value");
        var calls = Begin(member, put, new ClientConnection(), Calls, isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);
        var before = member.Revision;

        calls.ForEach(call => call.CancelSoon(EtcdException.Cancelled()));
        await Task.WhenAll(calls.Select(call => call.End));

        Assert.Equal((0, before), (AnswerBytes(member), member.Revision));
    });

    [Fact]
    public void A_write_keeps_the_room_for_its_long_result_after_its_client_has_left() => Run(async member =>
    {
        await member.FillAsync("big", keys: 1, 4 * ValueBytes);
        var put = await PrepareAsync(member, "put with its previous value");
        member.Rig.Host.DiskFaults.FlushesHangUntilTicks = (member.Rig.Now + Rig.Moment).Ticks;
        var call = member.Begin(put);
        await member.Rig.SleepAsync(Rig.Moment / 4);

        call.CancelSoon(EtcdException.Cancelled());
        await member.Rig.SleepAsync(Rig.Moment / 4);

        Assert.InRange(AnswerBytes(member), 4 * ValueBytes, LimitBytes);
        await call.End;
        Assert.Equal(0, AnswerBytes(member));
    });

    [Fact]
    public void The_long_reads_of_one_connection_do_not_keep_another_from_its_permit() => Run(async member =>
    {
        await member.FillAsync("k", keys: 4_000);
        member.Server.Turns.LongReads.PostTurn =
            turn => member.Rig.World.After(Rig.Ms(1), () => member.Rig.Host.Post(turn));
        var compares = new TxnRequest { Compare = { Enumerable.Repeat(CompareAll(Below("k")), 3) } };
        var greedy = Begin(member, compares, new ClientConnection(), count: 100, isStalled: false);

        Assert.Null(await member.Begin(compares).End);

        Assert.InRange(greedy.Count(call => call.End.IsCompleted), 0, 25);
    });

    private static long AnswerBytes(MeteredMember member) => member.Services.Memory.BytesOf(MemoryUse.Answers);

    private static List<LabCall> Begin(
        MeteredMember member, IMessage request, ClientConnection connection, int count, bool isStalled) =>
    [
        .. Enumerable.Range(0, count).Select(
            _ => new LabCall(member.Services, request, login: null, connection: connection, isStalled: isStalled)),
    ];

    /// <summary>Stores what a kind of call needs for a large answer, and returns its request.</summary>
    private static async Task<IMessage> PrepareAsync(MeteredMember member, string kind)
    {
        switch (kind)
        {
            case "list of leases":
                await member.BeginAllAsync(800, _ => new LeaseGrantRequest { TTL = 900 });
                return new LeaseLeasesRequest();
            case "keys of a lease":
                await member.CallAsync(new LeaseGrantRequest { ID = 1, TTL = 900 });
                await member.FillAsync("leased", keys: 800, lease: 1);
                return new LeaseTimeToLiveRequest { ID = 1, Keys = true };
            case "failed compare":
                var isAbsent = new Compare { Key = _get.Key, Version = 0 };
                RequestOp write = new() { RequestPut = new() { Key = _get.Key } };
                return new TxnRequest
                {
                    Compare = { isAbsent },
                    Success = { write },
                    Failure = { new RequestOp { RequestRange = _get } },
                };
            case "put with its previous value":
                return new PutRequest { Key = _get.Key, IgnoreValue = true, PrevKv = true };
            default:
                return kind == "range" ? Below("big") : new RangeRequest(_get) { Serializable = kind != "get" };
        }
    }

    private static void Run(Func<MeteredMember, Task> test) => MeteredMember.Run(
        async member =>
        {
            await member.FillAsync("big", keys: 1, ValueBytes);
            await test(member);
        },
        new KvOptions { Memory = new MemoryAccount(LimitBytes) });
}
