using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

public sealed class RpcTests : IDisposable
{
    private readonly RpcWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Replies_are_matched_to_calls_by_number_not_by_order()
    {
        using var channel = _world.Channel();
        var calls = Enumerable.Range(1, 64).Select(i => Call(channel, i)).ToArray();
        _world.Network.Deliver();
        foreach (var (command, reply) in Enumerable.Reverse(_world.Commands))
            reply.Send(RpcWorld.Ok($"{command.Key}"));
        _world.Network.Deliver();
        for (var i = 0; i < calls.Length; i++)
            Assert.Equal(RpcWorld.Ok($"key{i + 1}"), calls[i].Now().Reply);
        Assert.Equal(1, _world.Network.Dials);
    }

    [Fact]
    public void A_late_reply_does_not_complete_another_call()
    {
        using var channel = _world.Channel();
        var first = Call(channel, 1);
        _world.Network.Deliver();
        _world.Time.Advance(RpcWorld.Second);
        Assert.Equal(RpcOutcome.TimedOut, first.Now().Outcome);
        var second = Call(channel, 2);
        _world.Network.Deliver();
        _world.Commands[0].Reply.Send(RpcWorld.Ok("late"));
        _world.Network.Deliver();
        Assert.False(second.IsCompleted);
        _world.Commands[1].Reply.Send(RpcWorld.Ok("own"));
        _world.Network.Deliver();
        Assert.Equal("own", second.Now().Reply!.Detail);
    }

    [Fact]
    public void Duplicate_messages_do_not_complete_another_call()
    {
        using var channel = _world.Channel();
        var first = Call(channel, 1);
        _world.Network.Deliver();
        _world.Commands[0].Reply.Send(RpcWorld.Ok("first"));
        var answer = Assert.Single(_world.Connection.Inbound);
        _world.Network.Deliver();
        var second = Call(channel, 2);
        var request = Assert.Single(_world.Connection.Other.Inbound);
        _world.Connection.Other.Inbound.Add(request);
        _world.Connection.Inbound.Add(answer);
        _world.Network.Deliver();
        Assert.Equal("first", first.Now().Reply!.Detail);
        Assert.False(second.IsCompleted);
        // The network has repeated the request. If the server refused the copy, the refusal would answer the first one.
        Assert.Equal(2, _world.Commands.Count);
    }

    [Fact]
    public void A_reply_from_an_old_connection_does_not_complete_a_new_call()
    {
        using var channel = _world.Channel();
        var first = Call(channel, 1);
        _world.Network.Deliver();
        _world.Commands[0].Reply.Send(RpcWorld.Ok("old"));
        var old = Assert.Single(_world.Connection.Inbound);
        _world.Connection.Break("cable cut");
        Assert.Equal(RpcOutcome.ConnectionLost, first.Now().Outcome);
        _world.Time.Advance(RpcWorld.Second);
        var second = Call(channel, 2);
        _world.Network.Deliver();
        _world.Connection.Inbound.Add(old);
        _world.Network.Deliver();
        Assert.Equal(2, _world.Network.Dials);
        Assert.False(second.IsCompleted);
    }

    [Fact]
    public void A_time_out_says_whether_the_welcome_or_the_reply_was_missing()
    {
        using var channel = _world.Channel();
        var early = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second / 4, default);
        Assert.False(channel.IsOpen);
        _world.Time.Advance(RpcWorld.Second / 4);
        Assert.Equal((RpcOutcome.NotSent, "no handshake in time"), (early.Now().Outcome, early.Now().Reason));

        _world.Network.Deliver();
        Assert.True(channel.IsOpen);
        var late = channel.CallAsync(RpcWorld.Put(2), RpcWorld.Second / 4, default);
        _world.Time.Advance(RpcWorld.Second / 4);
        Assert.Equal("no response in time", late.Now().Reason);
        _world.Connection.Break("test");
        Assert.False(channel.IsOpen);
    }

    [Fact]
    public void A_call_that_times_out_before_the_welcome_is_never_sent()
    {
        using var channel = _world.Channel();
        var early = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second / 4, default);
        var patient = channel.CallAsync(RpcWorld.Put(2), RpcWorld.Second, default);
        _world.Time.Advance(RpcWorld.Second / 4);
        var last = channel.CallAsync(RpcWorld.Put(3), RpcWorld.Second, default);
        _world.Network.Deliver();

        Assert.Equal(RpcOutcome.NotSent, early.Now().Outcome);
        Assert.Equal(["key2", "key3"], _world.Commands.Select(sent => sent.Command.Key));
        _world.Commands[1].Reply.Send(RpcWorld.Ok("3"));
        _world.Commands[0].Reply.Send(RpcWorld.Ok("2"));
        _world.Network.Deliver();
        Assert.Equal(("2", "3"), (patient.Now().Reply!.Detail, last.Now().Reply!.Detail));
    }

    [Fact]
    public void Each_call_has_its_own_deadline()
    {
        using var channel = _world.Channel();
        var slow = channel.CallAsync(RpcWorld.Put(1), 3 * RpcWorld.Second, default);
        var quick = channel.CallAsync(RpcWorld.Put(2), RpcWorld.Second, default);
        _world.Network.Deliver();
        _world.Time.Advance(RpcWorld.Second);
        Assert.Equal(RpcOutcome.TimedOut, quick.Now().Outcome);
        Assert.False(slow.IsCompleted);
        _world.Time.Advance(2 * RpcWorld.Second);
        Assert.Equal(RpcOutcome.TimedOut, slow.Now().Outcome);
    }

    [Fact]
    public void A_call_ends_when_its_caller_cancels()
    {
        using var channel = _world.Channel();
        using var cancellation = new CancellationTokenSource();
        var call = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, cancellation.Token);
        _world.Network.Deliver();
        cancellation.Cancel();
        Assert.Equal(RpcOutcome.Cancelled, call.Now().Outcome);
        Assert.Equal(
            RpcOutcome.NotSent,
            channel.CallAsync(RpcWorld.Put(2), RpcWorld.Second, cancellation.Token).Now().Outcome);
    }

    [Fact]
    public void A_callback_can_call_again_and_close_the_channel()
    {
        var channel = _world.Channel();
        var outcomes = new List<RpcOutcome>();
        async void Run()
        {
            await Call(channel, 1);
            var next = Call(channel, 2);
            channel.Dispose();
            outcomes.Add((await next).Outcome);
        }
        Run();
        var other = Call(channel, 3);
        _world.Network.Deliver();
        foreach (var (_, reply) in _world.Commands)
            reply.Send(RpcWorld.Ok("done"));
        _world.Network.Deliver();
        Assert.Equal([RpcOutcome.ConnectionLost], outcomes);
        Assert.Equal(RpcOutcome.ConnectionLost, other.Now().Outcome);
    }

    [Fact]
    public void Closing_the_channel_ends_its_calls()
    {
        var channel = _world.Channel();
        var call = Call(channel, 1);
        _world.Network.Deliver();
        channel.Dispose();
        Assert.Equal(RpcOutcome.ConnectionLost, call.Now().Outcome);
    }

    [Fact]
    public void A_reply_to_a_closed_connection_is_dropped()
    {
        using var channel = _world.Channel();
        _ = Call(channel, 1);
        _world.Network.Deliver();
        _world.Connection.Break("cable cut");
        _world.Commands[0].Reply.Send(RpcWorld.Ok("nobody"));
        _world.Server.Dispose();
    }

    [Fact]
    public void Requests_beyond_the_limit_are_refused_unread()
    {
        using var world = new RpcWorld(new RpcOptions { MaxRequestsInFlight = 2 });
        using var channel = new RpcChannel(
            world.Platform, new RpcIdentity("c", default), "one", default, new RpcOptions());
        var calls = Enumerable.Range(1, 3).Select(i => Call(channel, i)).ToArray();
        world.Network.Deliver();
        Assert.Equal(2, world.Commands.Count);
        Assert.Equal(RpcOutcome.NotSent, calls[2].Now().Outcome);
        world.Commands[0].Reply.Send(RpcWorld.Ok("room"));
        world.Network.Deliver();
        _ = Call(channel, 4);
        world.Network.Deliver();
        Assert.Equal(3, world.Commands.Count);
    }

    [Fact]
    public void A_malformed_request_does_not_close_the_connection()
    {
        using var channel = _world.Channel();
        var call = Call(channel, 1);
        _world.Network.Deliver();
        var frames = new FrameWriter();
        frames.Begin(3).Fill(0xff);
        _world.Connection.Send(frames.Seal(FrameKind.Request, 2));
        _world.Network.Deliver();
        Assert.Single(_world.Commands);
        Assert.False(_world.Connection.IsClosed);
        Assert.False(call.IsCompleted);
    }

    [Fact]
    public void A_malformed_reply_closes_the_connection()
    {
        using var channel = _world.Channel();
        var call = Call(channel, 1);
        _world.Network.Deliver();
        var frames = new FrameWriter();
        frames.Begin(0);
        _world.Connection.Other.Send(frames.Seal(FrameKind.Response, 1));
        _world.Network.Deliver();
        Assert.Equal(RpcOutcome.ConnectionLost, call.Now().Outcome);
        Assert.Contains("unknown status 0", call.Now().Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_result_larger_than_a_message_is_reported_as_too_large()
    {
        using var world = new RpcWorld(new RpcOptions { MaxBodyBytes = 1024 });
        using var channel = world.Channel();
        var get = new KvCommand(KvRequest.Get("key"), default, default, default);
        var read = channel.CallAsync(get, RpcWorld.Second, default);
        var write = Call(channel, 2);
        world.Network.Deliver();
        foreach (var (_, reply) in world.Commands)
            reply.Send(new KvReply(new KvResult(KvStatus.Ok, new byte[1024])));
        world.Network.Deliver();
        Assert.Equal(KvStatus.Rejected, read.Now().Reply!.Status);
        Assert.Contains("the limit is 1024", read.Now().Reply!.Detail, StringComparison.Ordinal);
        // The request may have been applied.
        Assert.Equal(KvStatus.Unknown, write.Now().Reply!.Status);
    }

    [Fact]
    public void A_peer_message_larger_than_a_frame_is_dropped_and_logged_once()
    {
        using var log = new FakeLogger();
        using var world = new RpcWorld(new RpcOptions { MaxBodyBytes = 1024 }, log);
        using var link = world.Link();
        LogEntry[] entries = [new(new(1), new(1), EntryKind.Command, new byte[1024])];
        var append = new AppendEntries(default, default, default, entries);
        var message = new Message(new NodeId(2), new NodeId(1), new Term(1), 1, append);
        Assert.False(link.Send(message));
        Assert.False(link.Send(message));
        var line = Assert.Single(log.Lines);
        Assert.StartsWith("The AppendEntries for n1 exceeds MaxBodyBytes: ", line, StringComparison.Ordinal);
        Assert.True(link.Send(RpcWorld.Vote()));
    }

    [Fact]
    public void A_call_that_finds_no_room_in_the_send_buffer_in_time_is_not_sent()
    {
        using var channel = _world.Channel();
        _ = Call(channel, 1);
        _world.Network.Deliver();
        _world.Connection.IsFull = true;
        var call = Call(channel, 2);
        _world.Time.Advance(RpcWorld.Second);
        Assert.Equal(RpcOutcome.NotSent, call.Now().Outcome);
    }

    private static Task<RpcResult> Call(RpcChannel channel, int number) =>
        channel.CallAsync(RpcWorld.Put(number), RpcWorld.Second, default);
}
