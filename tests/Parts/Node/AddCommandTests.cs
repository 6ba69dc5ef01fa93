using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Node;

public sealed class AddCommandTests : IDisposable
{
    private static readonly Member[] _founders = [new(new NodeId(1), "n1", MemberRole.Voter)];

    private readonly ClerkWorld _world = new();
    private readonly StringWriter _error = new();
    private List<Member> _members = [.. _founders, new(new NodeId(4), "n4", MemberRole.Learner)];

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_new_node_that_cannot_be_promoted_is_removed_again()
    {
        Assert.Null(Promote("node 4 has not answered for 4.0 s", KvStatus.Rejected));

        Assert.Equal(_founders, _members);
        Assert.StartsWith(
            "node 4 has not answered for 4.0 s (Promoting node 4 was rejected). So the command has removed node 4",
            _error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_node_that_is_still_catching_up_stays_a_learner()
    {
        Assert.Null(Promote("node 4 has not caught up with the log yet", KvStatus.Busy));

        Assert.Equal(2, _members.Count);
        Assert.StartsWith("node 4 receives the log, but has no vote yet.", _error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_command_shows_progress_and_outlasts_its_timeout_while_the_node_advances()
    {
        var members = Promote(() => _world.NowMs < 100_000 ? Loading() : null, withinMs: 102_000);

        Assert.True(members?.IsVoter(new NodeId(4)));
        var lines = _error.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.InRange(lines.Length, 25, 50);
        Assert.All(lines, line => Assert.StartsWith("it has yet to load", line, StringComparison.Ordinal));
    }

    [Fact]
    public void The_command_gives_up_when_the_node_stops_advancing()
    {
        Assert.Null(Promote(() => _world.NowMs < 40_000 ? Loading() : Loading(kilobytes: 1), withinMs: 100_000));

        Assert.InRange(_world.NowMs, 70_000, 100_000);
        Assert.Equal(2, _members.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_figure_of_the_leader_decides_on_progress_and_its_wording_does_not(bool advances)
    {
        RpcResult Busy() => RpcResult.Replied(
            new KvReply(KvStatus.Busy, advances ? "wait" : $"wait, it is {_world.NowMs} ms")
            {
                CatchUp = advances ? _world.NowMs : 7,
            });

        var members = Promote(() => _world.NowMs < 100_000 ? Busy() : null, withinMs: 102_000);

        Assert.Equal(advances, members is not null);
    }

    [Fact]
    public void The_command_shows_a_new_reason_although_the_figure_stays()
    {
        RpcResult Busy() => RpcResult.Replied(
            new KvReply(KvStatus.Busy, _world.NowMs < 10_000 ? "it is behind" : "it is too full") { CatchUp = 0 });

        Assert.Null(Promote(() => Busy(), withinMs: 31_000));

        Assert.StartsWith("it is too full", _error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_command_keeps_to_a_deadline_of_its_user()
    {
        Assert.Null(Promote(() => Loading(), withinMs: 31_000, hasDeadline: true));

        Assert.Equal(2, _members.Count);
    }

    [Theory]
    [InlineData(20_000, true)]
    [InlineData(100_000, false)]
    public void A_node_that_has_advanced_is_not_removed_for_a_silence(int silentUntilMs, bool getsVote)
    {
        var refusal = new KvRefusal(KvReason.LearnerSilent, 4, 4000);
        var silent = RpcResult.Replied(new KvReply(new KvResult(KvStatus.Rejected) { Refusal = refusal }));

        var members = Promote(
            () => _world.NowMs < 10_000 ? Loading() : _world.NowMs < silentUntilMs ? silent : null, withinMs: 42_000);

        Assert.Equal(getsVote, members is not null);
        Assert.Equal(2, _members.Count);
    }

    private RpcResult Loading(long? kilobytes = null)
    {
        var rest = kilobytes ?? 1_000_000 - _world.NowMs;
        return RpcResult.Replied(new KvReply(KvStatus.Busy, $"it has yet to load {rest} kB") { CatchUp = rest });
    }

    private Configuration? Promote(string reason, KvStatus status) =>
        Promote(() => Reply(status, detail: reason), withinMs: 31_000);

    /// <summary>Lets the leader refuse each promotion while there is a refusal. It accepts all other changes.</summary>
    private Configuration? Promote(Func<RpcResult?> refuse, int withinMs, bool hasDeadline = false)
    {
        _world.AnswerAdministrator = _ =>
        {
            var changes = ((MembershipRequest)_world.Administered[^1].Request).Changes;
            if (changes is [{ Kind: MemberChangeKind.Promote }])
            {
                if (refuse() is { } refusal)
                    return refusal;
                _members = [.. _members.Select(member => member with { Role = MemberRole.Voter })];
            }

            if (changes is [{ Kind: MemberChangeKind.Remove, Id: var id }])
                _members = [.. _members.Where(member => member.Id != id)];
            return Value(ConfigurationCodec.Encode(new Configuration(_members)));
        };
        return _world.Within(
            withinMs, SettledChange.PromoteAsync(_world.Clerk(), new NodeId(4), _error, default, hasDeadline));
    }
}
