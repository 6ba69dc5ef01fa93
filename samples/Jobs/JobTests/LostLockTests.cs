using RaftKv.Client;
using Xunit;

namespace Samples;

public sealed class LostLockTests
{
    [Fact]
    public async Task AJobStopsWhenItsLockIsLost()
    {
        await using var store = await TestStore.StartAsync();
        await using var held = await store.Clerk.LockAsync("printer");
        var job = Task.Delay(Timeout.Infinite, held.Lost); // Your job goes here.

        store.Disconnect(store.Clerk);
        await store.AdvanceAsync(TimeSpan.FromSeconds(11));

        Assert.False(held.IsHeld);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.AdvanceUntilAsync(job));
    }
}
