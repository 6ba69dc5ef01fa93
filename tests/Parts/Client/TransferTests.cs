using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

public sealed class TransferTests : IDisposable
{
    private readonly ClerkWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_clerk_sends_a_leadership_transfer_to_the_leader()
    {
        _world.AnswerAdministrator = address => address switch
        {
            "a" => Reply(KvStatus.NotLeader, leader: "c"),
            "c" => Reply(KvStatus.Ok),
            _ => Failed(RpcOutcome.NotSent),
        };

        _world.Within(0, _world.Clerk().TransferLeadershipAsync(2));

        var two = new TransferRequest(new NodeId(2));
        Assert.Equal([("a", two), ("c", two)], _world.Administered);
    }

    [Fact]
    public void A_refused_leadership_transfer_is_reported_with_the_reason()
    {
        _world.AnswerAdministrator = _ => Reply(KvStatus.Rejected, detail: "n7 is no voter");
        var failure = Assert.Throws<KvRejectedException>(
            () => _world.Within(0, _world.Clerk().TransferLeadershipAsync()));
        Assert.Equal("n7 is no voter (Transferring the leadership was rejected).", failure.Message);
        Assert.Equal(new TransferRequest(NodeId.None), Assert.Single(_world.Administered).Request);
    }

    [Fact]
    public void A_leadership_transfer_times_out_without_a_leader() =>
        Assert.Throws<ClerkUnavailableException>(
            () => _world.Within(31_000, _world.Clerk().TransferLeadershipAsync(1)));
}
