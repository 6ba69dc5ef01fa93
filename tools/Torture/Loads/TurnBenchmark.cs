using System.Diagnostics;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Torture.Loads;

/// <summary>
/// Reports for how long each recipe holds a member's loop, at a tenth of its size and at its whole size. Work that is
/// done in slices has the same longest turn at both. Linear work takes ten times as long, and quadratic work a hundred.
/// </summary>
internal sealed class TurnBenchmark(LocalMember member, TurnMeter meter, LoadStore store)
{
    private const int Growth = 10;

    /// <summary>The least of several runs has no compiler and no full collection in it.</summary>
    private const int Runs = 3;

    /// <summary>The calls of a recipe whose size is that of each call.</summary>
    private const int FewCalls = 2;

    /// <summary>Shorter times vary too much to be compared.</summary>
    private static readonly TimeSpan _noise = TimeSpan.FromMilliseconds(0.5);
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(2);

    /// <summary>Prints a table with a row for each load.</summary>
    public static async Task RunAsync(
        LocalMember member, IReadOnlyList<Load> loads, TextWriter output, CancellationToken end)
    {
        var measuring = new TaskCompletionSource<TurnMeter>(TaskCreationOptions.RunContinuationsAsynchronously);
        member.Loop.Post(_ => measuring.SetResult(new TurnMeter(member.Loop)), null);
        using var store = new LoadStore(member.Port, member.Port + 1);
        var benchmark = new TurnBenchmark(member, await measuring.Task, store);
        await store.CleanAsync();

        // Shared data only grows, so all small sizes come first.
        List<Cost> small = [];
        foreach (var load in loads)
            small.Add(await benchmark.MeasureAsync(load, Growth, end));
        await output.WriteLineAsync("load\tlongest turn ms\tat ten times\tratio\tall turns ms\tat ten times\tratio");
        foreach (var (load, tenth) in loads.Zip(small))
        {
            var whole = await benchmark.MeasureAsync(load, divisor: 1, end);
            var figures = $"{Compare(tenth.Longest, whole.Longest)}\t{Compare(tenth.All, whole.All)}";
            await output.WriteLineAsync($"{load.CallName}\t{tenth.Problem ?? whole.Problem ?? figures}");
        }
    }

    private static string Compare(TimeSpan tenth, TimeSpan whole)
    {
        var ratio = whole / tenth;
        var mark = ratio > 2 * Growth && whole > 2 * Growth * _noise ? " GROWS" : "";
        return $"{tenth.TotalMilliseconds:F2}\t{whole.TotalMilliseconds:F2}\t{ratio:F1}{mark}";
    }

    private static async Task StepUntilAsync(LoadClient client, Func<bool> isOver)
    {
        var began = Stopwatch.GetTimestamp();
        while (!isOver())
        {
            if (Stopwatch.GetElapsedTime(began) > _timeout)
                throw new TimeoutException($"The calls do not end: {client.Answers}.");
            if (!client.Step())
                await Task.Delay(millisecondsDelay: 2);
        }
    }

    private async Task<Cost> MeasureAsync(Load load, int divisor, CancellationToken end)
    {
        var calls = load.Recipe.HasManyCalls ? Math.Max(1, load.Calls / divisor) : Math.Min(load.Calls, FewCalls);
        List<Cost> costs = [];
        for (var run = 0; run < Runs; run++)
        {
            end.ThrowIfCancellationRequested();
            costs.Add(await RunAsync(load, new LoadSize(divisor, calls, Clients: 1)));
            await store.CleanAsync();
        }

        return new Cost(costs.Min(cost => cost.Longest), costs.Min(cost => cost.All), costs[^1].Problem);
    }

    private async Task<Cost> RunAsync(Load load, LoadSize size)
    {
        var workload = await load.Recipe.PrepareAsync(store, size);
        var port = member.Port + (load.Transport == Transport.Clerk ? 1 : 0);
        var target = new Target(load.Transport, port, load.Path, store.Users.Token);
        await WaitForRestAsync();
        meter.Reset();
        string? problem;
        using (var client = new LoadClient(target, Behaviour.Reads, workload, size.Calls))
        {
            if (workload.TriggerAsync is { } trigger)
            {
                await StepUntilAsync(client, () => client.Answers.Bytes > 0);
                await WaitForRestAsync();
                await trigger();
            }

            await StepUntilAsync(client, () => client.IsDone);
            problem = client.WasAnswered ? null : $"no answer: {client.Answers}";
            if (workload.StaysOpen)
                await WaitForRestAsync();
        }

        // The end of the streams counts, too.
        await WaitForRestAsync();
        var (longest, all) = meter.Turns;
        return new Cost(longest, all, problem);
    }

    /// <summary>Waits until the loop has hardly more to do than one status call.</summary>
    private async Task WaitForRestAsync()
    {
        TimeSpan before;
        do
        {
            before = meter.Turns.All;
            await Task.Delay(millisecondsDelay: 10);
            await store.CallAsync("Maintenance/Status", new StatusRequest(), StatusResponse.Parser);
        }
        while (meter.Turns.All - before > 2 * _noise);
    }

    private readonly record struct Cost(TimeSpan Longest, TimeSpan All, string? Problem);
}
