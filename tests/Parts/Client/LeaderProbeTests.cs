using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

public sealed class LeaderProbeTests : IDisposable
{
    private readonly ClerkWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_write_leaves_a_silent_leader_when_another_server_names_its_successor()
    {
        _world.Answer = attempt => attempt.Address == "c" ? Reply(KvStatus.Ok) : null;
        _world.AnswerAdministrator = _ => _world.NowMs < 300 ? Status(term: 1, leader: 1) : Status(term: 2, leader: 3);

        _world.Within(330, _world.Clerk().PutAsync("k", "v"));

        Assert.Equal(["a", "c"], _world.Addresses);
        Assert.Same(_world.Attempts[0].Command, _world.Attempts[1].Command);
        Assert.Equal(["b", "c"], _world.Administered.Select(question => question.Address).Distinct().Order());
    }

    [Fact]
    public void A_question_does_not_close_the_connection_to_a_leader_that_is_no_endpoint()
    {
        _world.Answer = attempt => attempt.Address == "d" ? null : Reply(KvStatus.NotLeader, leader: "d");

        _ = _world.Clerk().PutAsync("k", "v").AsTask();
        _world.Advance(500);

        Assert.NotEmpty(_world.Administered);
        Assert.Contains("d", _world.Open);
        Assert.Equal(["a", "d"], _world.Addresses);
    }

    [Fact]
    public void A_term_moves_the_clerk_only_once()
    {
        // The Clerk cannot reach "c". It knows that slow leader as "a".
        _world.Answer = attempt => attempt.Address == "a" ? null : Failed(RpcOutcome.NotSent);
        _world.AnswerAdministrator = _ => Status(term: 1, leader: 3);

        var put = _world.Clerk().PutAsync("k", "v").AsTask();
        _world.Advance(1_100);

        Assert.False(put.IsCompleted);
        Assert.Equal(2, _world.Addresses.Count(address => address == "a"));
    }

    [Fact]
    public void Nobody_is_asked_before_a_tenth_of_the_attempt_or_after_its_end()
    {
        using var cancellation = new CancellationTokenSource();
        var get = _world.Clerk().GetAsync("k", cancellation.Token).AsTask();

        _world.Advance(100);
        cancellation.Cancel();
        _world.Advance(1_000);

        Assert.True(get.IsCompleted);
        Assert.Empty(_world.Administered);
    }

    [Fact]
    public void The_questions_become_rare_while_nobody_answers()
    {
        _world.AnswerAdministrator = _ => Status(term: 0, leader: 1);
        var clerk = _world.Clerk();
        for (var caller = 0; caller < 10; caller++)
            _ = clerk.GetAsync("k").AsTask();

        _world.Advance(1_000);
        Assert.InRange(_world.Administered.Count, 5, 8);
        _world.Advance(9_000);
        _world.Administered.Clear();
        _world.Advance(10_000);
        Assert.InRange(_world.Administered.Count, 5, 10);
    }

    [Fact]
    public void A_leader_that_is_always_slow_causes_no_more_questions()
    {
        _world.Answer = _ => Value(null);
        _world.AnswerAfter = TimeSpan.FromMilliseconds(400);
        var clerk = _world.Clerk();
        _world.Within(400, clerk.GetAsync("k"));
        _world.Administered.Clear();

        for (var read = 0; read < 5; read++)
            _world.Within(400, clerk.GetAsync("k"));

        Assert.Empty(_world.Administered);
    }

    private static RpcResult Status(long term, int leader) => RpcResult.Replied(new KvReply(KvStatus.Ok)
    {
        Server = new ServerStatus(
            new NodeId(2), Role.Follower, new Term(term), new NodeId(leader), LogIndex.Zero, LogIndex.Zero,
            new Configuration("abc".Select((name, i) => new Member(new NodeId(i + 1), $"{name}", MemberRole.Voter))),
            LogIndex.Zero),
    });
}
