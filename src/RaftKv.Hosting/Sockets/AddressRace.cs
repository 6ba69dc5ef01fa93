using System.Net;
using RaftKv.Platform;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// Connects to the first address of a name that works. As in RFC 8305, the next attempt begins when one fails or takes
/// long, and the earlier ones continue. Use it on the loop only.
/// </summary>
internal static class AddressRace
{
    private static readonly TimeSpan _headStart = TimeSpan.FromMilliseconds(250);

    /// <param name="endPoints">The addresses, in the order in which to begin.</param>
    /// <param name="connect">Connects to one address. A failure or a cancellation is a result.</param>
    /// <param name="time">The clock of the loop.</param>
    /// <param name="cancellationToken">Cancels all attempts.</param>
    public static async Task<ConnectResult> RunAsync(
        IPEndPoint[] endPoints, Func<IPEndPoint, CancellationToken, Task<ConnectResult>> connect, TimeProvider time,
        CancellationToken cancellationToken)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var waiting = new Queue<IPEndPoint>(endPoints);
        var running = new List<Task<ConnectResult>>();
        var failures = new List<ConnectResult>();
        while (waiting.Count > 0 || running.Count > 0)
        {
            if (waiting.TryDequeue(out var next))
                running.Add(connect(next, race.Token));
            var first = Task.WhenAny(running);
            if (waiting.Count > 0)
                await Task.WhenAny(first, Task.Delay(_headStart, time, race.Token));
            if (waiting.Count > 0 && !first.IsCompleted)
                continue;
            var ended = await first;
            running.Remove(ended);
            var result = await ended;
            if (result.Connection is not null)
            {
                race.Cancel();
                running.ForEach(Discard);
                return result;
            }

            failures.Add(result);
        }

        if (failures.Count == 0)
            return new ConnectResult(null, "the name has no addresses");
        var problems = string.Join("; ", failures.Select(failure => failure.Problem).Distinct().Order());
        return new ConnectResult(null, problems)
        {
            IsRefused = failures.TrueForAll(failure => failure.IsRefused),
            TlsFault = failures.Max(failure => failure.TlsFault),
        };
    }

    private static async void Discard(Task<ConnectResult> loser)
    {
        var result = await loser;
        result.Connection?.Dispose();
    }
}
