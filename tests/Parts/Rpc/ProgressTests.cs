using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>Which events let a call outlast its timeout, and what becomes of requests that have not left.</summary>
public sealed class ProgressTests : IDisposable
{
    private static readonly CallTimeout _timeout = new(RpcWorld.Second)
    {
        Silence = RpcWorld.Second,
        Longest = RpcWorld.Second * 10,
    };

    private readonly RpcWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(nameof(RequestState.Advancing), false, 10)]
    [InlineData(nameof(RequestState.Following), true, 10)]
    [InlineData(nameof(RequestState.Following), false, 1)]
    [InlineData(nameof(RequestState.Stalled), true, 1)]
    public void A_call_waits_only_where_a_retry_would_not_help(string state, bool isOnlyServer, int seconds)
    {
        using var channel = Open();
        var call = channel.CallAsync(RpcWorld.Put(1), _timeout with { IsOnlyServer = isOnlyServer }, default);
        _world.Network.Deliver();
        _world.Commands[0].Reply.Progress = () => Enum.Parse<RequestState>(state);

        Pass((seconds * 1000) - 10);
        Assert.False(call.IsCompleted);
        Pass(10);

        Assert.Equal((RpcOutcome.TimedOut, seconds > 1), (call.Now().Outcome, call.Now().KeepsServer));
    }

    [Fact]
    public void A_server_that_falls_silent_is_left_one_timeout_later()
    {
        using var channel = Open();
        var call = Put(channel);
        _world.Network.Deliver();
        _world.Commands[0].Reply.Progress = () => RequestState.Advancing;
        Pass(3000);
        Assert.False(call.IsCompleted);

        _world.Time.Advance(RpcWorld.Second);

        Assert.Equal((RpcOutcome.TimedOut, false), (call.Now().Outcome, call.Now().KeepsServer));
    }

    [Fact]
    public void A_retry_gets_a_new_connection_if_the_answers_to_a_queue_have_stopped()
    {
        using var channel = Open();
        Task<RpcResult>[] calls = [Put(channel), Put(channel)];
        Pass(100);
        _world.Commands[0].Reply.Send(RpcWorld.Ok("first"));
        _world.Network.Deliver();
        _world.Time.Advance(RpcWorld.Second);
        Assert.Equal(RpcOutcome.TimedOut, calls[1].Now().Outcome);

        _ = Put(channel);

        Assert.Equal(2, _world.Network.Dials);
    }

    [Fact]
    public void An_answer_is_progress_for_later_calls_but_not_for_earlier_ones()
    {
        using var channel = Open();
        Task<RpcResult>[] calls = [Put(channel), Put(channel), Put(channel)];
        Pass(900);

        _world.Commands[1].Reply.Send(RpcWorld.Ok("second"));
        Pass(200);

        Assert.Equal(RpcOutcome.TimedOut, calls[0].Now().Outcome);
        Assert.False(calls[2].IsCompleted);
    }

    [Fact]
    public void A_cancelled_request_is_dropped_unless_it_has_begun_to_leave()
    {
        using var channel = Open();
        using var stop = new CancellationTokenSource();
        Task<RpcResult>[] calls = [Put(channel, 100_000, stop.Token), Put(channel, 1, stop.Token), Put(channel, 2)];

        stop.Cancel();
        Pass(100);

        Assert.Equal([RpcOutcome.Cancelled, RpcOutcome.NotSent], calls[..2].Select(call => call.Now().Outcome));
        Assert.Equal([100_000, 2], _world.Commands.Select(each => each.Command.Value.Length));
    }

    [Fact]
    public void A_broken_connection_leaves_no_doubt_about_queued_requests()
    {
        using var channel = Open();
        Task<RpcResult>[] calls = [Put(channel, 100_000), Put(channel)];

        _world.Connection.Break("reset");

        Assert.Equal([RpcOutcome.ConnectionLost, RpcOutcome.NotSent], calls.Select(call => call.Now().Outcome));
    }

    [Fact]
    public void Queued_writes_do_not_go_to_a_server_that_has_named_the_leader()
    {
        using var channel = Open();
        Task<RpcResult>[] calls = [Put(channel), Put(channel, 100_000), Put(channel)];
        _world.Network.Deliver();

        _world.Commands[0].Reply.Send(new KvReply(KvStatus.NotLeader, null, "two"));
        _world.Network.Deliver();
        Pass(100);

        Assert.False(calls[1].IsCompleted);
        Assert.Equal("two", calls[2].Now().Reply!.LeaderAddress);
        Assert.Equal(2, _world.Commands.Count);
    }

    [Fact]
    public void The_queue_of_requests_has_a_limit()
    {
        using var channel = Open();

        var calls = Enumerable.Range(0, 9).Select(_ => Put(channel, 10_000_000)).ToList();

        Assert.Equal((RpcOutcome.NotSent, true), (calls[^1].Now().Outcome, calls[^1].Now().KeepsServer));
    }

    private static Task<RpcResult> Put(RpcChannel channel, int bytes = 1, CancellationToken stop = default) =>
        channel.CallAsync(RpcWorld.Put(1) with { Request = KvRequest.Put("k", new byte[bytes]) }, _timeout, stop);

    private RpcChannel Open()
    {
        var self = new RpcIdentity("c", NodeId.None) { ProgressInterval = RpcWorld.Second / 4 };
        var channel = new RpcChannel(_world.Platform, self, "one", NodeId.None, _world.Options);
        _ = channel.CallAsync(RpcWorld.Put(1) with { Request = KvRequest.OpenSession }, _timeout, default);
        _world.Network.Deliver();
        return channel;
    }

    private void Pass(int milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            _world.Time.Advance(TimeSpan.FromMilliseconds(10));
            _world.Network.Deliver();
        }
    }
}
