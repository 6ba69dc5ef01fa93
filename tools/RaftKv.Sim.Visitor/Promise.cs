using System.Diagnostics.CodeAnalysis;

namespace RaftKv.Sim.Visitor;

/// <summary>The checks of the client. A broken promise ends it with exit code 1, which fails the seed.</summary>
internal static class Promise
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(300);

    /// <summary>Longer than the faults last. The simulator gives up a little later, with a vaguer message.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(50);

    public static void Require([DoesNotReturnIf(false)] bool holds, string otherwise)
    {
        if (!holds)
            throw new BrokenPromiseException(otherwise);
    }

    /// <summary>Repeats an attempt until the faults let it succeed.</summary>
    /// <param name="what">What is tried.</param>
    /// <param name="attempt">Gets the number of earlier attempts. Returns the problem, or null.</param>
    public static async Task EventuallyAsync(string what, Func<int, Task<string?>> attempt)
    {
        var began = TimeProvider.System.GetTimestamp();
        for (var number = 0; await attempt(number) is { } problem; number++)
        {
            Require(TimeProvider.System.GetElapsedTime(began) < _patience, $"{what} does not succeed: {problem}");
            await Task.Delay(_pause);
        }
    }
}

/// <summary>The product has broken a promise of its manual.</summary>
internal sealed class BrokenPromiseException(string message) : Exception(message);
