using System.Diagnostics;

namespace RaftKv.Client;

/// <summary>
/// Advances the time of a <see cref="TestStore"/> until a task ends. The time stops whenever a call or a timer of the
/// code under test ends, and goes on when that code waits again, so that the time does not overtake it.
/// </summary>
/// <param name="activity">The calls and timers of the code under test.</param>
/// <param name="time">The time of the store.</param>
/// <param name="advance">Advances by a time, or until a condition holds on the store's loop.</param>
internal sealed class TaskDriver(TestActivity activity, TimeProvider time, Func<TimeSpan, Func<bool>, Task> advance)
{
    /// <summary>The steps for a task without a call or a timer. They last at least 10 s of real time.</summary>
    private const int MaxBlindSteps = 200;

    /// <summary>The real time that code gets to make its next call.</summary>
    private static readonly TimeSpan _reaction = TimeSpan.FromMilliseconds(50);

    /// <summary>The real time that a task gets to end after the last step.</summary>
    private static readonly TimeSpan _lastReaction = TimeSpan.FromSeconds(1);

    /// <summary>The step for a task without a call or a timer. It may wait for a lease to end.</summary>
    private static readonly TimeSpan _blindStep = TimeSpan.FromMilliseconds(500);

    /// <exception cref="TimeoutException">The task has not ended.</exception>
    public async Task RunAsync(Task task, TimeSpan limit)
    {
        var began = time.GetTimestamp();
        var blindSteps = 0;
        while (blindSteps < MaxBlindSteps && time.GetElapsedTime(began) < limit)
        {
            await LetReactAsync(task);
            if (task.IsCompleted)
                return;
            var left = limit - time.GetElapsedTime(began);
            var ends = activity.Ends;
            if (activity.IsWaiting)
            {
                blindSteps = 0;
                await advance(left, () => task.IsCompleted || activity.Ends != ends || !activity.IsWaiting);
            }
            else
            {
                blindSteps++;
                await advance(left < _blindStep ? left : _blindStep, () => task.IsCompleted || activity.Ends != ends);
            }
        }

        await Task.WhenAny(task, Task.Delay(_lastReaction));
        if (task.IsCompleted)
            return;
        var passed = time.GetElapsedTime(began);
        throw new TimeoutException($"The task has not ended after {passed} of the store's time. {Reason()}");
    }

    private async Task LetReactAsync(Task task)
    {
        var began = Stopwatch.GetTimestamp();
        bool MayBeAtWork() => activity.IsWaiting
            ? activity.MayStillReact(_reaction)
            : Stopwatch.GetElapsedTime(began) < _reaction;
        do
            await Task.WhenAny(task, Task.Delay(1));
        while (!task.IsCompleted && MayBeAtWork());
    }

    private string Reason() => activity.Waits is [_, ..] waits
        ? $"These still wait: {string.Join("; ", waits)}. Give a longer limit if they need more time."
        : "No call of a Clerk and no timer of the store's Time is open, so the task waits for something else.";
}
