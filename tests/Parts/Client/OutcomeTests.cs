using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

public sealed class OutcomeTests : IDisposable
{
    private readonly ClerkWorld _world = new();
    private readonly RecordingObserver _observer = new();

    private static RpcResult RejectedInTheLog =>
        RpcResult.Replied(new KvReply(KvResult.Rejected("the value would be too long") with { Revision = 7 }));

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_rejected_write_was_not_applied_and_is_not_retried()
    {
        _world.Answer = _ => Reply(KvStatus.Rejected, detail: "the key is too long");

        var error = Assert.Throws<KvRejectedException>(() => _world.Within(0, Clerk().PutAsync("k", "v")));

        Assert.Equal("the key is too long (Put of 'k' was rejected).", error.Message);
        Assert.Single(_world.Attempts);
        Assert.Equal(["1 Put k invoked", "1 Put k failed"], _observer.Lines);
    }

    [Fact]
    public void A_write_that_every_server_refuses_fails_at_once()
    {
        _world.Answer = attempt => attempt.Number == 0 ? Failed(RpcOutcome.NotSent)
            : RpcResult.Failed(RpcOutcome.Refused, $"{attempt.Address} is of another cluster");

        var error = Assert.Throws<ClerkRefusedException>(() => _world.Within(50, Clerk().PutAsync("k", "v")));

        Assert.Equal(
            "a: a is of another cluster; b: b is of another cluster; c: c is of another cluster "
            + "(Put of 'k' was refused by every server).",
            error.Message);
        Assert.Equal("1 Put k failed", _observer.Lines[^1]);
    }

    [Fact]
    public void Without_a_leader_the_error_says_what_is_missing()
    {
        _world.Answer = _ => Reply(KvStatus.NotLeader);

        var error = Assert.Throws<ClerkUnavailableException>(() => _world.Within(30_000, Clerk().GetAsync("k")));

        Assert.Equal(
            "Get of 'k' was not answered in time: a, b, c: knows no leader; a majority of the members must run.",
            error.Message);
    }

    [Fact]
    public void A_write_is_unknown_if_one_server_may_have_received_it()
    {
        _world.Answer = attempt => Failed(attempt.Number == 0 ? RpcOutcome.ConnectionLost : RpcOutcome.Refused);

        Assert.Throws<ClerkOutcomeUnknownException>(() => _world.Within(50, Clerk().PutAsync("k", "v")));
    }

    [Fact]
    public void A_clerk_retries_until_the_time_out_unless_every_server_refuses()
    {
        _world.Answer = attempt => attempt.Address == "b"
            ? RpcResult.Failed(RpcOutcome.NotSent, "it cannot be reached")
            : RpcResult.Failed(RpcOutcome.Refused, "another cluster");

        var error = Assert.Throws<ClerkUnavailableException>(() => _world.Within(30_000, Clerk().PutAsync("k", "v")));

        Assert.Equal(
            "Put of 'k' was refused by some servers, and the others gave no answer in time: a, c: another cluster; "
            + "b: it cannot be reached.",
            error.Message);
    }

    [Fact]
    public void An_unexpected_exception_leaves_the_outcome_unknown_and_is_reported()
    {
        _world.Answer = _ => throw new NotSupportedException("unforeseen");

        Assert.Throws<NotSupportedException>(() => _world.Within(0, Clerk().PutAsync("k", "v")));

        Assert.Equal(["1 Put k invoked", "1 Put k unknown"], _observer.Lines);
    }

    [Fact]
    public void A_command_larger_than_a_message_is_rejected_and_not_retried()
    {
        _world.Answer = _ => RpcResult.Failed(RpcOutcome.TooLarge, "it takes too many bytes");

        var error = Assert.Throws<KvRejectedException>(() => _world.Within(0, Clerk().PutAsync("k", "v")));

        Assert.Equal("it takes too many bytes (Put of 'k' was rejected).", error.Message);
        Assert.Equal("1 Put k failed", _observer.Lines[^1]);
    }

    [Fact]
    public void A_write_that_no_server_applied_fails_with_a_known_outcome()
    {
        _world.Answer = attempt => attempt.Number % 2 == 0 ? Failed(RpcOutcome.NotSent) : Reply(KvStatus.NotApplied);

        var error = Assert.Throws<ClerkUnavailableException>(() => _world.Within(30_000, Clerk().PutAsync("k", "v")));

        Assert.StartsWith("Put of 'k' was not answered in time:", error.Message, StringComparison.Ordinal);
        Assert.Equal(30_000, _world.NowMs);
        Assert.Equal("1 Put k failed", _observer.Lines[^1]);
    }

    [Fact]
    public void A_write_that_could_not_be_sent_says_why_for_each_server()
    {
        _world.Answer = attempt => RpcResult.Failed(
            RpcOutcome.NotSent, attempt.Address == "b" ? "no route" : "unreachable: Connection refused");

        var error = Assert.Throws<ClerkUnavailableException>(() => _world.Within(30_000, Clerk().PutAsync("k", "v")));

        Assert.Equal(
            "Put of 'k' could not be sent to any server: a, c: unreachable: Connection refused; b: no route.",
            error.Message);
    }

    [Fact]
    public void The_time_out_error_of_a_read_includes_its_shortened_last_attempt()
    {
        _world.Answer = _ => _world.NowMs < 29_000 ? Failed(RpcOutcome.NotSent) : null;

        var error = Assert.Throws<ClerkUnavailableException>(() => _world.Within(30_000, Clerk().GetAsync("k")));

        Assert.Equal("Get of 'k' was not answered in time: a, b, c: test.", error.Message);
        Assert.True(_world.Attempts[^1].Timeout < _world.Options.AttemptTimeout);
    }

    [Theory]
    [InlineData(nameof(RpcOutcome.TimedOut))]
    [InlineData(nameof(RpcOutcome.ConnectionLost))]
    [InlineData(nameof(KvStatus.Unknown))]
    public void One_unanswered_attempt_makes_a_timed_out_write_unknown(string doubt)
    {
        _world.Answer = attempt => attempt.Number > 0 ? Failed(RpcOutcome.NotSent)
            : Enum.TryParse<RpcOutcome>(doubt, out var outcome) ? Failed(outcome)
            : Reply(KvStatus.Unknown);

        Assert.Throws<ClerkOutcomeUnknownException>(() => _world.Within(30_000, Clerk().PutAsync("k", "v")));
        Assert.Equal(["1 Put k invoked", "1 Put k unknown"], _observer.Lines);
    }

    [Fact]
    public void A_later_reply_settles_an_unanswered_attempt()
    {
        _world.Answer = attempt => attempt.Number == 0 ? null : Reply(KvStatus.Ok);
        _world.Within(1_000, Clerk().PutAsync("k", "v"));

        _world.Answer = attempt => attempt.Number == 2 ? null : RejectedInTheLog;
        Assert.Throws<KvRejectedException>(() => _world.Within(1_000, Clerk().AppendAsync("k", "v")));
    }

    [Fact]
    public void A_rejection_before_the_log_does_not_settle_an_earlier_attempt()
    {
        _world.Answer = attempt => attempt.Number == 0 ? null : Reply(KvStatus.Rejected, detail: "the key is too long");

        Assert.Throws<ClerkOutcomeUnknownException>(() => _world.Within(1_000, Clerk().PutAsync("k", "v")));
    }

    [Fact]
    public void Cancelling_a_write_in_flight_leaves_its_outcome_unknown()
    {
        using var cancellation = new CancellationTokenSource();
        var put = Clerk().PutAsync("k", "v", cancellation.Token).AsTask();
        _world.Advance(10);

        cancellation.Cancel();
        _world.Advance(0);

        var error = Assert.Throws<ClerkOutcomeUnknownException>(() => put.GetAwaiter().GetResult());
        Assert.IsType<OperationCanceledException>(error.InnerException);
        Assert.Equal("Put of 'k' has an unknown outcome: the caller cancelled.", error.Message);
        Assert.Equal(10, _world.NowMs);
    }

    [Fact]
    public void Cancelling_an_unsent_write_is_a_plain_cancellation()
    {
        using var cancellation = new CancellationTokenSource();
        _world.Answer = _ => Failed(RpcOutcome.NotSent);
        var put = Clerk().PutAsync("k", "v", cancellation.Token).AsTask();
        _world.Advance(5);

        cancellation.Cancel();
        _world.Advance(0);

        Assert.True(put.IsCanceled);
        Assert.Equal(cancellation.Token, Assert.Throws<OperationCanceledException>(() => put.GetAwaiter().GetResult())
            .CancellationToken);
        Assert.Equal("1 Put k failed", _observer.Lines[^1]);
    }

    [Fact]
    public void A_call_with_a_cancelled_token_sends_nothing()
    {
        var put = Clerk().PutAsync("k", "v", new CancellationToken(canceled: true)).AsTask();

        Assert.True(put.IsCanceled);
        Assert.Empty(_world.Attempts);
    }

    [Fact]
    public void An_unanswered_read_has_no_unknown_outcome()
    {
        using var cancellation = new CancellationTokenSource();
        var clerk = Clerk();
        var get = clerk.GetAsync("k", cancellation.Token).AsTask();
        cancellation.Cancel();
        _world.Advance(0);

        Assert.True(get.IsCanceled);
        Assert.Throws<ClerkUnavailableException>(() => _world.Within(30_000, clerk.GetAsync("k")));
        Assert.Equal(["1 Get k invoked", "1 Get k failed", "2 Get k invoked", "2 Get k failed"], _observer.Lines);
    }

    [Fact]
    public void The_last_attempt_ends_when_the_operation_times_out()
    {
        Assert.Throws<ClerkOutcomeUnknownException>(() => _world.Within(30_000, Clerk().PutAsync("k", "v")));

        Assert.Equal(30_000, _world.NowMs);
        Assert.All(_world.Attempts, attempt =>
            Assert.True(attempt.AtMs + attempt.Timeout.TotalMilliseconds <= 30_000, $"{attempt}"));
    }

    [Fact]
    public void Disposing_a_clerk_ends_its_calls_and_refuses_new_ones()
    {
        var clerk = Clerk();
        var put = clerk.PutAsync("k", "v").AsTask();
        var get = clerk.GetAsync("k").AsTask();

        _world.Within(0, clerk.DisposeAsync());
        _world.Within(0, clerk.DisposeAsync());

        var unknown = Assert.Throws<ClerkOutcomeUnknownException>(() => put.GetAwaiter().GetResult());
        Assert.IsType<ObjectDisposedException>(unknown.InnerException);
        Assert.Equal("Put of 'k' has an unknown outcome: the Clerk was disposed.", unknown.Message);
        Assert.Throws<ObjectDisposedException>(() => get.GetAwaiter().GetResult());
        Assert.Throws<ObjectDisposedException>(() => _world.Within(0, clerk.GetAsync("k")));
        Assert.Empty(_world.Open);
        Assert.Equal(2, _world.Attempts.Count);
        // xunit waits for posted work.
        _world.Advance(0);
    }

    [Fact]
    public void A_call_that_waits_for_the_loop_ends_when_the_loop_stops()
    {
        var clerk = Clerk();
        SynchronizationContext.SetSynchronizationContext(null);
        _world.Loop.Inside = false;
        var put = clerk.PutAsync("k", "v").AsTask();
        var disposal = clerk.DisposeAsync().AsTask();
        _world.Loop.Stop();

        Assert.True(clerk.DisposeAsync().AsTask().IsCompletedSuccessfully);

        // The continuations run on other threads, like those of real callers.
        Assert.True(((IAsyncResult)put).AsyncWaitHandle.WaitOne(TimeSpan.FromSeconds(30)));
        Assert.IsType<ObjectDisposedException>(put.Exception?.InnerException);
        Assert.True(((IAsyncResult)disposal).AsyncWaitHandle.WaitOne(TimeSpan.FromSeconds(30)));
        Assert.True(disposal.IsCompletedSuccessfully);
        Assert.Empty(_world.Attempts);
    }

    [Fact]
    public void A_key_or_value_that_cannot_be_encoded_is_an_argument_error()
    {
        var clerk = Clerk();

        Assert.ThrowsAny<ArgumentException>(() => { _ = clerk.GetAsync("").AsTask(); });
        Assert.ThrowsAny<ArgumentException>(() => { _ = clerk.GetAsync(null!).AsTask(); });
        Assert.ThrowsAny<ArgumentException>(() => { _ = clerk.GetAsync("\uD800").AsTask(); });
        Assert.ThrowsAny<ArgumentException>(() => { _ = clerk.PutAsync("k", "\uD800").AsTask(); });
        Assert.Throws<ArgumentNullException>("value", () => { _ = clerk.PutAsync("k", (string)null!).AsTask(); });
        Assert.Throws<ArgumentNullException>("value", () => { _ = clerk.AppendAsync("k", (string)null!).AsTask(); });
        Assert.Empty(_observer.Lines);
    }

    [Fact]
    public void A_call_from_another_thread_runs_on_the_loop()
    {
        var clerk = Clerk();
        _world.Answer = _ => Reply(KvStatus.Ok);
        _world.Loop.Inside = false;

        var put = clerk.PutAsync("k", "v").AsTask();
        Assert.Empty(_world.Attempts);
        _world.Loop.Drain();

        Assert.True(put.IsCompletedSuccessfully);
        _world.Loop.Stopped = true;
        Assert.Throws<ObjectDisposedException>(() => { _ = clerk.GetAsync("k").AsTask(); });
    }

    private Clerk Clerk() => _world.Clerk(_observer);
}
