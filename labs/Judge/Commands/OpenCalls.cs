using System.Collections.Concurrent;
using Labs.Simulation;

namespace Labs.Commands;

/// <summary>Knows the call of the student's code in which the simulator has given a run up.</summary>
internal sealed class OpenCalls : ICallObserver
{
    private readonly ConcurrentDictionary<int, Call> _byThread = new();

    /// <summary>Ask this after a command has ended. Null: all calls have returned.</summary>
    public Call? Stuck => _byThread.Values.MinBy(call => call.Seed);

    public static string Describe(Call stuck) =>
        $"Each of your methods returns: One has run for seconds. Look for an endless loop.\nThe event: {stuck}\n"
        + $"The run ends here (at {stuck.At.TotalSeconds:F6} s of seed {stuck.Seed})";

    public void Begins(Call call) => _byThread[Environment.CurrentManagedThreadId] = call;

    public void Ends() => _byThread.TryRemove(Environment.CurrentManagedThreadId, out _);
}
