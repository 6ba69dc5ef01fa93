using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>When a channel gives its new calls a new connection.</summary>
public sealed class SilentConnectionTests : IDisposable
{
    private readonly RpcWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void New_calls_leave_a_silent_connection_and_those_in_progress_stay()
    {
        using var channel = _world.Channel();
        var patient = Call(channel, seconds: 60);
        var doomed = Call(channel, seconds: 2.5);
        Call(channel);
        var silent = _world.Connection;
        Pass(1);
        Pass(1);

        var next = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second * 60, default);
        Pass(0.5);
        _world.Network.Deliver();
        _world.Commands[0].Reply.Send(RpcWorld.Ok("old"));
        _world.Commands[^1].Reply.Send(RpcWorld.Ok("new"));
        _world.Network.Deliver();

        Assert.NotSame(silent, _world.Connection);
        Assert.Equal(("old", "new"), (patient.Now().Reply!.Detail, next.Now().Reply!.Detail));
        // It was sent, although the channel's new connection was not open yet at its end.
        Assert.Equal(RpcOutcome.TimedOut, doomed.Now().Outcome);
        Call(channel);
        Assert.True(silent.IsClosed);
    }

    [Fact]
    public void A_server_that_answers_late_keeps_its_connection()
    {
        using var channel = _world.Channel();
        for (var second = 0; second < 60; second++)
        {
            Call(channel);
            Pass(1);
            _world.Commands[^1].Reply.Send(RpcWorld.Ok("late"));
            _world.Network.Deliver();
            Pass(1);
        }

        Assert.Equal(1, _world.Network.Dials);
    }

    [Fact]
    public void A_server_that_answers_nothing_gets_few_connections()
    {
        using var channel = _world.Channel();
        for (var second = 0; second < 60; second++)
        {
            for (var caller = 0; caller < 10; caller++)
                Call(channel);
            Pass(1);
        }

        Assert.InRange(_world.Network.Dials, 2, 10);
        Assert.Single(_world.Network.Dialled, connection => !connection.IsClosed);
    }

    [Fact]
    public void A_client_that_learns_its_cluster_late_leaves_another_one()
    {
        ulong own = 0;
        _world.Founding = 7;
        var self = new RpcIdentity("c", NodeId.None) { PresentFounding = () => own };
        using var channel = new RpcChannel(_world.Platform, self, "one", NodeId.None, _world.Options);
        Call(channel);

        own = 8;

        Assert.Equal(RpcOutcome.Refused, Call(channel).Now().Outcome);
        Assert.Single(_world.Commands);
    }

    private Task<RpcResult> Call(RpcChannel channel, double seconds = 1)
    {
        var call = channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second * seconds, default);
        _world.Network.Deliver();
        return call;
    }

    private void Pass(double seconds) => _world.Time.Advance(RpcWorld.Second * seconds);
}
