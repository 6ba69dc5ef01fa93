using System.Globalization;
using RaftKv.Linearizability;

namespace RaftKv.Sim;

/// <summary>
/// Gives the history of a compiled program new times, at which a client's next call comes after its last answer.
/// </summary>
/// <remarks>
/// Code takes no simulated time, so a program reads the same time at an answer and at its next call. The checker would
/// take the two operations for concurrent, and allow a stale read. Equal times may also come from a coarse clock, so
/// they stay concurrent for different clients, and for a client that ever has two calls open.
/// </remarks>
internal sealed class ClientOrder<TInput, TOutput>
{
    /// <summary>Each time of the program becomes one for each of these, in this order.</summary>
    private enum Step
    {
        Call,
        ReturnBeforeNextCall,
        NextCall,
        Return,
    }

    private const int Steps = (int)Step.Return + 1;

    private readonly long[] _times;

    /// <summary>
    /// The client that gets an answer and calls again at a time. Intervals can order only one such client without also
    /// ordering it against the others.
    /// </summary>
    private readonly Dictionary<long, int> _callsAgain = [];

    /// <param name="history">All operations that <see cref="Apply"/> will get.</param>
    public ClientOrder(IReadOnlyList<Operation<TInput, TOutput>> history)
    {
        var answered = history.Where(operation => operation.Outcome.IsKnown).ToArray();
        _times = [.. history.Select(each => each.Call).Union(answered.Select(each => each.Return)).Order()];
        var calls = history.Select(operation => (operation.Client, operation.Call)).ToHashSet();
        foreach (var client in answered.GroupBy(operation => operation.Client).Where(client => !Pipelines(client)))
        {
            foreach (var operation in client)
            {
                if (operation.Call < operation.Return && calls.Contains((client.Key, operation.Return)))
                    _callsAgain.TryAdd(operation.Return, client.Key);
            }
        }
    }

    /// <summary>Returns an operation with its new times.</summary>
    public Operation<TInput, TOutput> Apply(Operation<TInput, TOutput> operation)
    {
        var client = operation.Client;
        var call = TimeOf(operation.Call, CallsAgain(client, operation.Call) ? Step.NextCall : Step.Call);
        if (!operation.Outcome.IsKnown)
            return new(client, operation.Input, call);
        var isFollowed = operation.Call < operation.Return && CallsAgain(client, operation.Return);
        var answer = TimeOf(operation.Return, isFollowed ? Step.ReturnBeforeNextCall : Step.Return);
        return new(client, operation.Input, operation.Outcome.Value!, call, answer);
    }

    /// <summary>Prints a new time as the program has written it.</summary>
    public string Print(long time) => _times[time / Steps].ToString("N0", CultureInfo.InvariantCulture);

    private static bool Pipelines(IEnumerable<Operation<TInput, TOutput>> answered)
    {
        var ordered = answered.OrderBy(operation => (operation.Call, operation.Return)).ToArray();
        return ordered.Zip(ordered.Skip(1)).Any(pair => pair.Second.Call < pair.First.Return);
    }

    private bool CallsAgain(int client, long time) => _callsAgain.TryGetValue(time, out var one) && one == client;

    private long TimeOf(long time, Step step) => ((long)Array.BinarySearch(_times, time) * Steps) + (int)step;
}
