using RaftKv.Client;
using RaftKv.CoreRigs;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Client;

public sealed class ClerkOverRpcTests : IDisposable
{
    private readonly RpcWorld _world = new();

    private Clerk Clerk => field ??= _world.NewClerk(new() { Endpoints = ["nowhere", "one"], ClusterId = "c" });

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Requests_and_replies_pass_through_frames()
    {
        var get = Clerk.GetAsync("ä").AsTask();
        var absent = Clerk.GetAsync("absent").AsTask();
        var append = Clerk.AppendAsync("k", "v").AsTask();

        _world.Network.Deliver();
        Assert.Equal(["ä", "absent", "k"], _world.Commands.Select(request => request.Command.Key));
        _world.Commands[2].Reply.Send(new KvReply(KvStatus.Ok));
        _world.Commands[1].Reply.Send(new KvReply(KvStatus.Ok));
        _world.Commands[0].Reply.Send(new KvReply(new KvResult(KvStatus.Ok, "ü"u8.ToArray())));
        _world.Network.Deliver();

        Assert.Equal("ü", KvCommands.Text(get.Now()));
        Assert.Null(absent.Now());
        Assert.True(append.IsCompletedSuccessfully);
        Assert.Equal("v", KvCommands.Text(_world.Commands[2].Command.Value));
    }

    [Fact]
    public void A_clerk_repeats_the_same_write_after_its_connection_breaks()
    {
        var append = Clerk.AppendAsync("k", "v").AsTask();
        _world.Network.Deliver();
        _world.Connection.Other.Dispose();
        for (var i = 0; i < 500 && _world.Commands.Count < 2; i++)
        {
            _world.Time.Advance(TimeSpan.FromMilliseconds(1));
            _world.Network.Deliver();
        }

        _world.Commands[1].Reply.Send(new KvReply(KvStatus.Ok));
        _world.Network.Deliver();

        Assert.True(append.IsCompletedSuccessfully);
        Assert.Equal(_world.Commands[0].Command.RequestId, _world.Commands[1].Command.RequestId);
        Assert.Equal(_world.Commands[0].Command.ClientId, _world.Commands[1].Command.ClientId);
    }

    [Fact]
    public void A_clerk_of_another_cluster_is_refused_at_once_with_the_reason()
    {
        var stranger = _world.NewClerk(new ClerkOptions { Endpoints = ["one"], ClusterId = "other" });
        var put = stranger.PutAsync("k", "v").AsTask();
        _world.Network.Deliver();

        var error = Assert.Throws<ClerkRefusedException>(() => put.Now());
        Assert.StartsWith("one: n1 does not belong to cluster 'other'", error.Message, StringComparison.Ordinal);
        Assert.Equal(1, _world.Network.Dials);
    }

    [Fact]
    public void Disposing_closes_the_session_then_the_connection()
    {
        var append = Clerk.AppendAsync("k", "v").AsTask();
        _world.Network.Deliver();

        _ = Clerk.DisposeAsync().AsTask();

        Assert.IsType<ClerkOutcomeUnknownException>(append.Exception?.InnerException);
        _world.Network.Deliver();
        Assert.Equal(KvOperation.CloseSession, _world.Commands[^1].Command.Operation);
        _world.Commands[^1].Reply.Send(new KvReply(KvStatus.Ok));
        _world.Network.Deliver();
        Assert.True(_world.Connection.IsClosed);
    }

    [Fact]
    public void A_command_larger_than_a_frame_is_not_applied()
    {
        var put = Clerk.PutAsync("k", new byte[_world.Options.MaxBodyBytes + 1]).AsTask();
        _world.Network.Deliver();

        var error = Assert.Throws<KvRejectedException>(() => put.Now());
        Assert.Contains("the limit of a message is 16777216", error.Message, StringComparison.Ordinal);
        Assert.Empty(_world.Commands);
    }
}
