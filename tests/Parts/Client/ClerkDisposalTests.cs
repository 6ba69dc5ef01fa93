using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Client;

public sealed class ClerkDisposalTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_observer_knows_each_end_when_the_disposal_has_ended(bool isBetweenAttempts)
    {
        using var world = new ClerkWorld();
        if (isBetweenAttempts)
            world.Answer = _ => ClerkWorld.Reply(KeyValue.KvStatus.Busy);
        var observer = new RecordingObserver();
        var clerk = world.Clerk(observer);
        var read = clerk.GetAsync("k").AsTask();
        world.Advance(1);

        var lines = world.Within(0, new ValueTask<string[]>(LinesAfterDisposalAsync()));

        Assert.Equal(["1 Get k invoked", "1 Get k failed"], lines);
        Assert.IsType<ObjectDisposedException>(read.Exception?.InnerException);

        async Task<string[]> LinesAfterDisposalAsync()
        {
            await clerk.DisposeAsync();
            return [.. observer.Lines];
        }
    }
}
