namespace RaftKv.Client;

/// <summary>
/// Lets a thread wait for calls of a Clerk. They run on the Clerk's loop, so they need neither the caller's
/// synchronization context, which could wait for itself, nor the thread pool, which may be busy.
/// </summary>
internal static class BlockingCalls
{
    public static T Block<T>(this IClerk clerk, Func<Task<T>> calls)
    {
        // A program's own implementation has no loop.
        var running = clerk is Clerk real ? real.OnLoopAsync(calls) : Task.Run(calls);
        return running.GetAwaiter().GetResult();
    }

    public static void Block(this IClerk clerk, Func<Task> calls) => clerk.Block(async () =>
    {
        await calls();
        return true;
    });
}
