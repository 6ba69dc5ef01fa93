using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

public sealed class ClerkSessionTests : IDisposable
{
    private readonly ClerkWorld _world = new()
    {
        Options = new() { Endpoints = ["a"], ClusterId = "test", MaxPendingPerSession = 4 },
    };

    private IEnumerable<(ulong Client, ulong Request, ulong First)> Sent => _world.Attempts.Select(
        attempt => (attempt.Command.ClientId.Value, attempt.Command.RequestId.Value,
            attempt.Command.FirstUnacknowledged.Value));

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Each_request_has_the_next_number_and_acknowledges_earlier_replies()
    {
        var clerk = _world.Clerk();
        _world.Answer = _ => Reply(KvStatus.Ok);
        for (var i = 0; i < 3; i++)
            _world.Within(0, clerk.PutAsync("k", "v"));

        Assert.Equal([(1, 1, 1), (1, 2, 2), (1, 3, 3)], Sent);
    }

    [Fact]
    public void The_oldest_write_in_flight_is_the_first_unacknowledged_one()
    {
        var clerk = _world.Clerk();
        _world.Answer = attempt => attempt.Command.Key == "slow" ? null : Reply(KvStatus.Ok);
        _world.Within(0, clerk.PutAsync("k", "v"));
        _ = clerk.PutAsync("slow", "v").AsTask();
        _world.Within(0, clerk.PutAsync("k", "v"));
        _world.Within(0, clerk.PutAsync("k", "v"));

        Assert.Equal([(1, 1, 1), (1, 2, 2), (1, 3, 2), (1, 4, 2)], Sent);
    }

    [Fact]
    public void A_read_needs_no_session()
    {
        _world.GrantsSessions = false;
        _world.Answer = _ => Reply(KvStatus.Ok);
        var clerk = _world.Clerk();
        _world.Within(0, clerk.GetAsync("k"));

        Assert.Equal([(0, 1, 1)], Sent);
    }

    [Fact]
    public void A_clerk_opens_another_session_when_the_window_is_full()
    {
        var clerk = _world.Clerk();
        for (var i = 0; i < 5; i++)
            _ = clerk.PutAsync("k", "v").AsTask();

        Assert.Equal([(1, 1, 1), (1, 2, 1), (1, 3, 1), (1, 4, 1), (2, 1, 1)], Sent);
        var limits = new KvLimits { MaxPendingPerSession = 4 };
        Assert.All(_world.Attempts, attempt => Assert.Null(limits.Problem(attempt.Command)));
    }

    [Fact]
    public void A_write_continues_in_a_new_session_if_the_old_one_expired()
    {
        var clerk = _world.Clerk();
        _world.Answer = attempt => Reply(attempt.Number == 1 ? KvStatus.Expired : KvStatus.Ok);
        _world.Within(0, clerk.PutAsync("k", "v"));
        _world.Within(10, clerk.PutAsync("k", "v"));
        _world.Within(0, clerk.PutAsync("k", "v"));

        Assert.Equal([(1, 1, 1), (1, 2, 2), (2, 1, 1), (2, 2, 2)], Sent);
    }

    /// <summary>Seed 10171552: the retries kept the cluster so busy that each new session expired.</summary>
    [Fact]
    public void A_write_pauses_longer_after_each_session_that_expires()
    {
        _world.Answer = attempt => Reply(attempt.Number < 5 ? KvStatus.Expired : KvStatus.Ok);
        _world.Within(1_000, _world.Clerk().PutAsync("k", "v"));

        var pauses = _world.Attempts.Zip(_world.Attempts.Skip(1), (first, next) => next.AtMs - first.AtMs);
        Assert.Equal(6, _world.Attempts.Count);
        Assert.All(pauses, (pause, number) => Assert.InRange(pause, 5 << number, 10 << number));
    }

    [Fact]
    public void A_write_that_times_out_says_that_its_sessions_expired()
    {
        _world.Answer = _ => Reply(KvStatus.Expired, detail: "the session has expired");
        var failure = Assert.Throws<RaftKv.Client.ClerkUnavailableException>(
            () => _world.Within(30_000, _world.Clerk().PutAsync("k", "v")));

        Assert.EndsWith("not answered in time: a: the session has expired.", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_clerk_pauses_between_keep_alives_even_if_sessions_last_a_millisecond()
    {
        _world.GrantsSessions = false;
        _world.Answer = attempt => attempt switch
        {
            { Command.Operation: KvOperation.OpenSession } => Opened(7, TimeSpan.FromMilliseconds(1)),
            { Number: < 100 } => Reply(KvStatus.Ok),
            _ => null,
        };
        _ = _world.Clerk().PutAsync("k", "v").AsTask();
        _world.Advance(10);

        Assert.InRange(_world.Attempts.Count(attempt => attempt.Command.Operation == KvOperation.KeepAlive), 1, 10);
    }

    [Fact]
    public void A_write_is_unknown_if_its_session_expires_after_an_unanswered_attempt()
    {
        var clerk = _world.Clerk();
        _world.Answer = attempt => attempt.Number switch
        {
            1 => Failed(RpcOutcome.ConnectionLost),
            2 => Reply(KvStatus.Expired, detail: "gone"),
            _ => Reply(KvStatus.Ok),
        };
        _world.Within(0, clerk.PutAsync("k", "v"));

        Assert.Throws<RaftKv.Client.ClerkOutcomeUnknownException>(() => _world.Within(0, clerk.PutAsync("k", "v")));
        _world.Within(0, clerk.PutAsync("k", "v"));
        Assert.Equal([(1, 1, 1), (1, 2, 2), (1, 2, 2), (2, 1, 1)], Sent);
    }

    [Fact]
    public void One_caller_opens_the_session_and_the_others_wait_for_it()
    {
        _world.GrantsSessions = false;
        _world.Answer = attempt => attempt switch
        {
            { Number: 0 } => null,
            { Command.Operation: KvOperation.OpenSession } => Opened(7, TimeSpan.FromHours(1)),
            _ => Reply(KvStatus.Ok),
        };
        var clerk = _world.Clerk();
        var puts = Enumerable.Range(0, 3).Select(i => clerk.PutAsync($"k{i}", "v").AsTask()).ToArray();
        _world.Advance(1_100);

        Assert.All(puts, put => Assert.True(put.IsCompletedSuccessfully));
        Assert.Equal(
            [(1, 1, 1), (1, 1, 1), (7, 1, 1), (7, 2, 2), (7, 3, 3)],
            Sent.Order().ToArray());
    }

    [Fact]
    public void Another_caller_opens_the_session_when_the_first_gives_up()
    {
        _world.GrantsSessions = false;
        using var patience = new CancellationTokenSource();
        var clerk = _world.Clerk();
        var first = clerk.PutAsync("first", "v", patience.Token).AsTask();
        var second = clerk.PutAsync("second", "v").AsTask();
        _world.Answer = attempt => attempt.Command.Operation == KvOperation.OpenSession
            ? Opened(7, TimeSpan.FromHours(1))
            : Reply(KvStatus.Ok);
        patience.Cancel();
        _world.Advance(0);

        Assert.True(first.IsCanceled);
        Assert.True(second.IsCompletedSuccessfully);
        Assert.Equal([(1, 1, 1), (2, 1, 1), (7, 1, 1)], Sent);
    }

    [Fact]
    public void A_write_without_a_session_is_not_applied()
    {
        _world.GrantsSessions = false;
        var clerk = _world.Clerk();
        var puts = Enumerable.Range(0, 2).Select(i => clerk.PutAsync($"k{i}", "v").AsTask()).ToArray();
        _world.Advance(30_000);

        Assert.All(puts, put => Assert.IsType<RaftKv.Client.ClerkUnavailableException>(put.Exception?.InnerException));
        Assert.All(_world.Attempts, attempt => Assert.Equal(KvOperation.OpenSession, attempt.Command.Operation));
    }

    [Fact]
    public void A_clerk_keeps_an_idle_session_alive_until_it_is_disposed()
    {
        _world.GrantsSessions = false;
        _world.Answer = attempt => attempt.Command.Operation == KvOperation.OpenSession
            ? Opened(7, TimeSpan.FromSeconds(3))
            : Reply(KvStatus.Ok);
        var clerk = _world.Clerk();
        _world.Within(0, clerk.PutAsync("k", "v"));
        _world.Advance(3_500);
        _world.Within(0, clerk.DisposeAsync());
        _world.Advance(10_000);

        Assert.Equal([(1, 1, 1), (7, 1, 1), (7, 2, 2), (7, 2, 2), (7, 2, 2)], Sent);
        Assert.Equal([0L, 0, 2_000, 3_000, 3_500], _world.Attempts.Select(attempt => attempt.AtMs));
        Assert.Equal(KvOperation.CloseSession, _world.Attempts[^1].Command.Operation);
    }

    [Fact]
    public void Disposing_a_clerk_does_not_wait_long_for_silent_servers()
    {
        _world.GrantsSessions = false;
        _world.Answer = attempt => attempt.Command.Operation switch
        {
            KvOperation.OpenSession => Opened(7, TimeSpan.FromHours(1)),
            KvOperation.CloseSession => null,
            _ => Reply(KvStatus.Ok),
        };
        var clerk = _world.Clerk();
        _world.Within(0, clerk.PutAsync("k", "v"));
        _world.Within(250, clerk.DisposeAsync());

        Assert.Equal(KvOperation.CloseSession, _world.Attempts[^1].Command.Operation);
        Assert.Empty(_world.Open);
    }

    [Fact]
    public void An_operation_can_time_out_after_a_fraction_of_a_millisecond()
    {
        _world.GrantsSessions = false;
        _world.Answer = attempt => attempt.Command.Operation switch
        {
            KvOperation.OpenSession => Opened(7, TimeSpan.FromMilliseconds(200)),
            KvOperation.KeepAlive => Failed(RpcOutcome.NotSent),
            _ => Reply(KvStatus.Ok),
        };
        var clerk = _world.Clerk();
        _world.Within(0, clerk.PutAsync("k", "v"));
        _world.Advance(1_000);

        Assert.InRange(_world.Attempts.Count, 20, 200);
    }

    [Fact]
    public void A_clerk_opens_a_new_session_if_its_idle_one_expired()
    {
        _world.GrantsSessions = false;
        _world.Answer = attempt => attempt.Command.Operation switch
        {
            KvOperation.OpenSession => Opened((ulong)attempt.Number + 10, TimeSpan.FromSeconds(3)),
            KvOperation.KeepAlive => Reply(KvStatus.Expired),
            _ => Reply(KvStatus.Ok),
        };
        var clerk = _world.Clerk();
        _world.Within(0, clerk.PutAsync("k", "v"));
        _world.Advance(2_000);
        _world.Within(0, clerk.PutAsync("k", "v"));

        Assert.Equal([(1, 1, 1), (10, 1, 1), (10, 2, 2), (2, 1, 1), (13, 1, 1)], Sent);
    }

    [Fact]
    public void A_clerk_neither_keeps_alive_nor_closes_an_expired_session()
    {
        _world.GrantsSessions = false;
        _world.Answer = attempt => attempt.Command switch
        {
            { Operation: KvOperation.OpenSession } => Opened((ulong)attempt.Number + 10, TimeSpan.FromSeconds(3)),
            { ClientId.Value: 10, Key: var key } when key == "slow" && attempt.AtMs < 5_000 => null,
            { ClientId.Value: 10 } => Reply(KvStatus.Expired),
            _ => Reply(KvStatus.Ok),
        };
        var clerk = _world.Clerk();
        _ = clerk.PutAsync("slow", "v").AsTask();
        _world.Within(10, clerk.PutAsync("k", "v"));
        _world.Advance(8_000);
        _world.Within(0, clerk.DisposeAsync());

        // Each of these requests would cost a log entry.
        var ofClerk = _world.Attempts.ToLookup(
            attempt => attempt.Command.ClientId.Value,
            attempt => attempt.Command.Operation);
        Assert.All(ofClerk[10], operation => Assert.Equal(KvOperation.Put, operation));
        Assert.Equal(KvOperation.CloseSession, ofClerk[13].Last());
    }

    [Fact]
    public void Two_clerks_have_different_client_ids()
    {
        _world.Answer = _ => Reply(KvStatus.Ok);
        _world.Within(0, _world.Clerk().PutAsync("k", "v"));
        _world.Within(0, _world.Clerk().PutAsync("k", "v"));

        Assert.Equal([(1, 1, 1), (2, 1, 1)], Sent);
    }
}
