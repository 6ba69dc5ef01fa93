using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

/// <summary>The results that an administrator gets from a Clerk.</summary>
public sealed class AdministrationTests : IDisposable
{
    private static readonly MemberChange[] _change = [new(MemberChangeKind.AddLearner, new NodeId(4), "n4")];

    private readonly ClerkWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_change_that_is_rejected_at_once_was_not_applied()
    {
        _world.AnswerAdministrator = _ => Reply(KvStatus.Rejected, detail: "n4 is already a member");
        var failure = Assert.Throws<KvRejectedException>(() => _world.Within(0, Change(_world.Clerk())));
        Assert.Equal("n4 is already a member (Adding node 4 was rejected).", failure.Message);
    }

    [Fact]
    public void A_change_on_a_new_connection_gets_a_whole_attempt_timeout_once_it_is_sent()
    {
        _world.Silent.Add("a");
        _world.AnswerAdministrator = _ => Reply(KvStatus.Rejected, detail: "n4 is already a member");

        Assert.Throws<KvRejectedException>(() => _world.Within(0, Change(_world.Clerk())));

        Assert.Equal(_world.Options.AttemptTimeout, _world.AdministratorsTimeout.Silence);
    }

    [Fact]
    public void A_rejection_after_an_unanswered_attempt_leaves_the_outcome_unknown()
    {
        _world.AnswerAdministrator = _ => _world.Administered.Count == 1
            ? Failed(RpcOutcome.TimedOut)
            : Reply(KvStatus.Rejected, detail: "n4 is already a member");
        Assert.Throws<ClerkOutcomeUnknownException>(() => _world.Within(0, Change(_world.Clerk())));
    }

    [Fact]
    public void An_unanswered_status_request_has_no_unknown_outcome()
    {
        _world.AnswerAdministrator = _ => Failed(RpcOutcome.TimedOut);
        var clerk = _world.Clerk();
        Assert.Throws<ClerkUnavailableException>(() => _world.Within(31_000, clerk.GetMembersAsync()));
        Assert.Throws<ClerkOutcomeUnknownException>(() => _world.Within(31_000, Change(clerk)));
    }

    [Fact]
    public void A_change_that_times_out_may_still_complete()
    {
        var members = new Configuration([new Member(new NodeId(1), "n1", MemberRole.Voter)]);
        _world.AnswerAdministrator = _ => _world.Administered.Count == 1
            ? Value(ConfigurationCodec.Encode(members))
            : Reply(KvStatus.Busy, detail: "the change is not complete yet");
        var failure = Assert.Throws<ClerkUnavailableException>(() => _world.Within(31_000, Change(_world.Clerk())));
        Assert.StartsWith(
            "Completing the change of the members was not answered in time", failure.Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void An_operation_ends_soon_when_every_server_refuses()
    {
        _world.AnswerAdministrator = _ => Failed(RpcOutcome.Refused);
        Assert.Throws<ClerkRefusedException>(() => _world.Within(100, _world.Clerk().GetMembersAsync()));
    }

    [Fact]
    public void A_status_request_is_sent_once_to_one_server()
    {
        var status = new ServerStatus(
            new NodeId(2), Role.Follower, new Term(3), new NodeId(1), new LogIndex(9), new LogIndex(8),
            new Configuration([new Member(new NodeId(1), "a", MemberRole.Voter)]), new LogIndex(1));
        var answers = new Dictionary<string, RpcResult>
        {
            ["a"] = RpcResult.Failed(RpcOutcome.NotSent, "it cannot be reached"),
            ["b"] = RpcResult.Replied(new KvReply(KvStatus.Ok) { Server = status }),
            ["c"] = RpcResult.Failed(RpcOutcome.Refused, "it is of another cluster"),
        };
        _world.AnswerAdministrator = address => answers[address];
        var clerk = _world.Clerk();

        Assert.Equal(status, _world.Within(0, clerk.GetStatusAsync("b")));
        var failure = Assert.Throws<ClerkUnavailableException>(() => _world.Within(0, clerk.GetStatusAsync("a")));
        Assert.Equal("it cannot be reached", failure.Message);
        var refusal = Assert.Throws<ClerkRefusedException>(() => _world.Within(0, clerk.GetStatusAsync("c")));
        Assert.Equal("it is of another cluster", refusal.Message);
        Assert.Throws<ArgumentException>(() => _world.Within(0, clerk.GetStatusAsync("d")));

        // A server of an earlier version does not know the request and sends an empty answer.
        answers["b"] = RpcResult.Failed(RpcOutcome.Rejected, "the administrator's request is unknown to this version");
        Assert.Throws<ClerkRefusedException>(() => _world.Within(0, clerk.GetStatusAsync("b")));
        answers["b"] = Reply(KvStatus.Rejected, detail: "this server does not support administration");
        refusal = Assert.Throws<ClerkRefusedException>(() => _world.Within(0, clerk.GetStatusAsync("b")));
        Assert.Equal("this server does not support administration", refusal.Message);
        Assert.Equal(["b", "a", "c", "b", "b"], _world.Administered.Select(asked => asked.Address));
    }

    [Fact]
    public void Disposal_and_cancellation_have_their_own_exceptions()
    {
        using var cancellation = new CancellationTokenSource();
        var clerk = _world.Clerk();
        var cancelled = clerk.GetMembersAsync(cancellation.Token).AsTask();
        var closed = clerk.TransferLeadershipAsync().AsTask();
        cancellation.Cancel();
        Assert.Equal(
            cancellation.Token, Assert.Throws<OperationCanceledException>(() => Ended(cancelled)).CancellationToken);

        _world.Within(0, clerk.DisposeAsync());
        Assert.Throws<ObjectDisposedException>(() => Ended(closed));
        Assert.Throws<ObjectDisposedException>(() => _world.Within(0, clerk.GetMembersAsync()));
    }

    private static ValueTask<Configuration> Change(Clerk clerk) => clerk.ChangeMembersAsync(_change);

    private bool Ended(Task task) => _world.Within(1, new ValueTask<bool>(task.ContinueWith(
        ended =>
        {
            ended.GetAwaiter().GetResult();
            return true;
        },
        CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default)));
}
