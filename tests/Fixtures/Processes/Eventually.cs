using System.Diagnostics;

namespace RaftKv.Fixtures.Processes;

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

    /// <summary>Repeats a question until its answer meets a condition, and returns that answer.</summary>
    /// <exception cref="TimeoutException">No answer meets it. The message has the last one.</exception>
    public static async Task<T> AnswerAsync<T>(Func<Task<T>> ask, Func<T, bool> isExpected)
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            var answer = await ask();
            if (isExpected(answer))
                return answer;
            if (Stopwatch.GetElapsedTime(began) > _limit)
                throw new TimeoutException($"After {_limit}, the answer is still: {answer}");
            await Task.Delay(10);
        }
    }

    /// <exception cref="TimeoutException">The expected answer does not come.</exception>
    public static Task EqualsAsync<T>(T expected, Func<Task<T>> ask) =>
        AnswerAsync(ask, answer => EqualityComparer<T>.Default.Equals(expected, answer));
}
