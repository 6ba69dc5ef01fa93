using FsCheck.Xunit;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;

namespace RaftKv.Parts.Client;

/// <summary>Gives one operation of a Clerk any sequence of answers. After them, no server can be reached.</summary>
public sealed class RetryProperties
{
    private const int TimeoutMs = 1000;

    public enum Reply { NotSent, Refused, Unread, Silence, Lost, NotLeader, Hint, Busy, Expired, Unknown, Rejected, Ok }

    [Property(MaxTest = 300, EndSize = 15)]
    public void A_failed_write_is_in_doubt_exactly_if_an_attempt_may_have_been_applied(Reply[] replies, bool isWrite)
    {
        using var world = WorldWith(replies);

        var failure = Run(world, isWrite);

        var given = replies.Take(world.Attempts.Count).ToList();
        var mayBeApplied = isWrite && given.Exists(reply => reply is Reply.Silence or Reply.Lost or Reply.Unknown);
        Assert.Equal(given.Contains(Reply.Ok), failure is null);
        if (failure is not null)
            Assert.Equal(mayBeApplied, failure is ClerkOutcomeUnknownException);
        Assert.DoesNotContain(given.SkipLast(1), reply => reply is Reply.Ok or Reply.Rejected);
    }

    [Property(MaxTest = 300, EndSize = 15)]
    public void A_write_keeps_its_deadline_makes_no_busy_loop_and_leaves_no_connection(Reply[] replies)
    {
        using var world = WorldWith(replies);

        var failure = Run(world, isWrite: true);

        if (failure?.GetType() == typeof(ClerkUnavailableException))
            Assert.Equal(TimeoutMs, world.NowMs);
        foreach (var attempt in world.Attempts)
            Assert.InRange(attempt.AtMs + attempt.Timeout.TotalMilliseconds, 1, TimeoutMs);
        foreach (var simultaneous in world.Attempts.CountBy(attempt => attempt.AtMs))
            Assert.InRange(simultaneous.Value, 1, world.Options.Endpoints.Count);
        world.Advance(TimeoutMs);
        Assert.Empty(world.Open);
    }

    private static Exception? Run(ClerkWorld world, bool isWrite)
    {
        using var clerk = world.Clerk();
        var request = isWrite ? KvRequest.Put("k", "v") : KvRequest.Get("k");
        var failure = Record.Exception(() => world.Within(TimeoutMs, clerk.ExecuteAsync(request)));
        Assert.True(failure is null or ClerkException, $"{failure}");
        return failure;
    }

    private static ClerkWorld WorldWith(Reply[] replies) => new()
    {
        Options = new()
        {
            ClusterId = "test",
            Endpoints = ["a", "b", "c"],
            AttemptTimeout = Rig.Ms(TimeoutMs / 3),
            OperationTimeout = Rig.Ms(TimeoutMs),
        },
        Answer = attempt => replies.ElementAtOrDefault(attempt.Number) switch
        {
            Reply.NotSent => ClerkWorld.Failed(RpcOutcome.NotSent),
            Reply.Refused => ClerkWorld.Failed(RpcOutcome.Refused),
            Reply.Unread => ClerkWorld.Failed(RpcOutcome.Rejected),
            Reply.Lost => ClerkWorld.Failed(RpcOutcome.ConnectionLost),
            Reply.Silence => null,
            Reply.Hint => ClerkWorld.Reply(KvStatus.NotLeader, leader: $"other{attempt.Number}"),
            // A read has no session.
            Reply.Expired when attempt.Command.Request.IsReadOnly => ClerkWorld.Reply(KvStatus.Busy),
            var status => ClerkWorld.Reply(Enum.Parse<KvStatus>($"{status}")),
        },
    };
}
