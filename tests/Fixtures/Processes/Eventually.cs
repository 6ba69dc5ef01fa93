using System.Diagnostics;

namespace RaftKv.Torture.Processes;

/// <summary>Waits for what other processes bring about.</summary>
internal static class Eventually
{
    /// <summary>Far more than a machine needs that is busy with other things, too.</summary>
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(3);

    /// <exception cref="TimeoutException">The condition does not come to hold.</exception>
    public static Task HoldsAsync(string what, Func<bool> condition) =>
        HoldsAsync(what, () => Task.FromResult(condition()));

    /// <exception cref="TimeoutException">The condition does not come to hold.</exception>
    public static async Task HoldsAsync(string what, Func<Task<bool>> condition)
    {
        var began = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(began) > _limit)
                throw new TimeoutException($"Waited {_limit} in vain until {what}.");
            await Task.Delay(10);
        }
    }
}
