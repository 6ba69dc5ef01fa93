using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>Before the leader n9 adds a member, it checks the node at the new address.</summary>
public sealed class NewMemberCheckTests : IDisposable
{
    private readonly RpcWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void The_right_node_can_be_added() => Assert.Null(Check(1, "one"));

    [Fact]
    public void A_node_of_another_cluster_cannot_be_added()
    {
        _world.Founding = 5;
        Refuses("belongs to another cluster", Check(1, "one"));
    }

    [Fact]
    public void Another_node_than_the_one_asked_for_cannot_be_added() => Refuses("this is n1, not n2", Check(2, "one"));

    [Fact]
    public void An_unreachable_new_node_gives_a_busy_reply()
    {
        var reply = Check(1, "nowhere");
        Assert.Equal(KvStatus.Busy, reply!.Status);
        Assert.StartsWith("node 1 does not answer at nowhere (", reply.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Connection refused", nameof(TlsFault.None), "start it with `serve --join`")]
    [InlineData("name look-up, TCP and TLS took more than 1 ms", nameof(TlsFault.None), "start it with `serve --join`")]
    [InlineData("it is for another host", nameof(TlsFault.RefusedCertificate), "its options for TLS")]
    [InlineData("a corrupted frame was received", nameof(TlsFault.Mismatch), "its options for TLS")]
    public void The_advice_fits_the_failure(string problem, string fault, string advice)
    {
        _world.Network.Problem = problem;
        _world.Network.TlsFault = Enum.Parse<TlsFault>(fault);
        Assert.EndsWith(advice, Check(1, "nowhere")!.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_a_few_checks_of_new_nodes_run_at_a_time()
    {
        var check = Create();
        var checks = Enumerable.Range(0, NewMemberCheck.MostAtATime).Select(_ => Ask(check, 1, "one")).ToArray();
        Assert.Equal(KvStatus.Busy, Ask(check, 1, "one").Now()!.Status);

        _world.Network.Deliver();
        Assert.All(checks, answer => Assert.Null(answer.Now()));
        Assert.False(Ask(check, 1, "one").IsCompleted);
    }

    private static void Refuses(string reason, KvReply? reply)
    {
        Assert.Equal(KvStatus.Rejected, reply!.Status);
        Assert.StartsWith("the server at one refuses this cluster: ", reply.Detail, StringComparison.Ordinal);
        Assert.Contains(reason, reply.Detail, StringComparison.Ordinal);
    }

    private static Task<KvReply?> Ask(NewMemberCheck check, int id, string address) =>
        check.RunAsync(
            founding: 4, [new MemberChange(MemberChangeKind.AddLearner, new(id), address)], RpcWorld.Second);

    private NewMemberCheck Create() =>
        new(new KeptChannels(_world.Platform, _world.Options), new RpcIdentity("c", new(9), "nine"));

    private KvReply? Check(int id, string address)
    {
        var answer = Ask(Create(), id, address);
        _world.Network.Deliver();
        return answer.Now();
    }
}
