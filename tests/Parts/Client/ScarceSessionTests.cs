using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

public sealed class ScarceSessionTests
{
    [Fact]
    public void A_write_that_gets_no_second_session_uses_the_first_when_that_has_room()
    {
        using var world = new ClerkWorld
        {
            GrantsSessions = false,
            Options = new() { Endpoints = ["a"], ClusterId = "test", MaxPendingPerSession = 1 },
        };
        world.Answer = attempt => attempt.Command.Operation switch
        {
            KvOperation.OpenSession => attempt.Number == 0 ? Opened(1, TimeSpan.FromHours(1)) : Reply(KvStatus.Busy),
            _ => attempt.AtMs < 50 ? Reply(KvStatus.Busy) : Reply(KvStatus.Ok),
        };
        var clerk = world.Clerk();

        var both = Task.WhenAll(clerk.PutAsync("a", "1").AsTask(), clerk.PutAsync("b", "2").AsTask());
        world.Within(500, new ValueTask(both));

        Assert.True(world.Attempts.Count(attempt => attempt.Command.Operation == KvOperation.OpenSession) > 1);
        Assert.Equal("b", world.Attempts[^1].Command.Key.ToString());
    }
}
