using System.Diagnostics;
using System.Globalization;
using RaftKv.Client;

namespace RaftKv.Node.Commands;

/// <summary>A client of the demo. It puts and gets a key in turn, even while the leader changes.</summary>
/// <param name="clerk">Its Clerk.</param>
/// <param name="observer">Reports the problems that the Clerk meets.</param>
/// <param name="output">Receives a line for each round.</param>
/// <param name="key">The key.</param>
/// <param name="name">The prefix of its values; <see langword="null"/> if no other client writes the key.</param>
internal sealed class DemoClient(
    Clerk clerk, DemoObserver observer, TextWriter output, string key, string? name) : IAsyncDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether it appends its numbers to the value instead of replacing it.</summary>
    public bool Appends { get; init; }

    /// <summary>Completed rounds: a put and the get after it.</summary>
    public long Rounds { get; private set; }

    /// <summary>The longest time that an operation took.</summary>
    public TimeSpan Longest { get; private set; }

    /// <summary>The problems of the operation in progress.</summary>
    public string? Problems => observer.Problems;

    /// <summary>Puts and gets the numbers from 1 to <paramref name="count"/>.</summary>
    /// <param name="count">The last number.</param>
    /// <param name="answered">Called after each successful put.</param>
    /// <param name="stop">Ends the demo.</param>
    /// <returns><see langword="false"/> if a get did not return the value that was put.</returns>
    public async Task<bool> RunAsync(long count, Action answered, CancellationToken stop)
    {
        for (var number = 1L; number <= count; number++)
        {
            var value = name + number.ToString(CultureInfo.InvariantCulture);
            var put = await WaitAndReportAsync(Appends
                ? clerk.AppendAsync(key, $" {value}", stop).AsTask()
                : clerk.PutAsync(key, value, stop).AsTask());
            answered();
            var reading = clerk.GetStringAsync(key, stop).AsTask();
            var get = await WaitAndReportAsync(reading);
            var got = (await reading)?.Split(' ')[^1];
            await output.WriteLineAsync(string.Create(
                CultureInfo.InvariantCulture,
                $"{(Appends ? "append" : "put")} {key} {value} ({put.TotalMilliseconds:0.0} ms), "
                + $"get {key} = {(Appends ? "… " : "")}{got} ({get.TotalMilliseconds:0.0} ms)"));
            if (name is null && got != value)
            {
                await output.WriteLineAsync($"violation: {key} is {got} although {value} was put last");
                return false;
            }

            Rounds++;
            // With equal pauses, several clients would always call at the same moment.
            await Task.Delay(name is null ? _pause : _pause * 2 * Random.Shared.NextDouble(), stop);
        }

        return true;
    }

    public ValueTask DisposeAsync() => clerk.DisposeAsync();

    /// <summary>Waits for the operation. Prints its problems once, and again when they change.</summary>
    /// <returns>How long the operation took.</returns>
    private async Task<TimeSpan> WaitAndReportAsync(Task operation)
    {
        var began = Stopwatch.GetTimestamp();
        var told = "";
        while (await Task.WhenAny(operation, Task.Delay(_patience)) != operation)
        {
            if (Problems is not { } problems || problems == told)
                continue;
            told = problems;
            await output.WriteLineAsync($"no response yet, retrying. {problems}");
        }

        await operation;
        var took = Stopwatch.GetElapsedTime(began);
        Longest = took > Longest ? took : Longest;
        return took;
    }
}
