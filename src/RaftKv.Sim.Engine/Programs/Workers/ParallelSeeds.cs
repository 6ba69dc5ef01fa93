using System.Diagnostics;

namespace RaftKv.Sim.Programs;

/// <summary>Runs the seeds of a <see cref="ProgramTest"/> on several workers, until one seed fails.</summary>
/// <param name="createRunner">Creates a worker.</param>
/// <param name="first">The first seed.</param>
/// <param name="last">The last seed.</param>
/// <param name="progress">Receives a line every ten seconds or so.</param>
internal sealed class ParallelSeeds(Func<ISeedRunner> createRunner, ulong first, ulong last, Action<string> progress)
{
    /// <summary>The start of a worker costs about as much as this many seeds.</summary>
    private const ulong SeedsPerWorker = 5;

    private readonly Lock _lock = new();
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly List<SeedResult> _results = [];
    private ulong? _next = first;
    private TimeSpan _lastReport;

    public TimeSpan ReportInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <returns>The results in the order of their seeds. No seed before a failed one is missing.</returns>
    public IReadOnlyList<SeedResult> Run(int jobs)
    {
        // The first seed runs alone. It fills the caches, and a mistake in the test usually shows in it.
        using var own = createRunner();
        RunNext(own);
        var further = _next is null ? 0 : (int)Math.Min((ulong)jobs - 1, (last - first) / SeedsPerWorker);
        var others = Enumerable.Range(0, further).Select(_ => Task.Factory.StartNew(
            RunOnNewWorker, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)).ToArray();
        try
        {
            RunAll(own);
        }
        finally
        {
            Task.WhenAll(others).GetAwaiter().GetResult();
        }

        return [.. _results.OrderBy(result => result.Seed)];
    }

    private void RunOnNewWorker()
    {
        using var runner = createRunner();
        RunAll(runner);
    }

    private void RunAll(ISeedRunner runner)
    {
        try
        {
            while (RunNext(runner))
            {
            }
        }
        finally
        {
            lock (_lock)
                _next = null;
        }
    }

    /// <returns>False if no seed is left.</returns>
    private bool RunNext(ISeedRunner runner)
    {
        if (TakeSeed() is not { } seed)
            return false;
        var result = runner.Run(seed);
        lock (_lock)
        {
            _results.Add(result);
            if (result.Verdict == SeedVerdict.Passed)
                Report();
            else
                _next = null;
        }

        return true;
    }

    private ulong? TakeSeed()
    {
        lock (_lock)
        {
            var seed = _next;
            _next = seed == last ? null : seed + 1;
            return seed;
        }
    }

    private void Report()
    {
        var elapsed = Stopwatch.GetElapsedTime(_started);
        if (elapsed - _lastReport < ReportInterval)
            return;
        _lastReport = elapsed;
        var passed = _results.Count(result => result.Verdict == SeedVerdict.Passed);
        progress($"{passed} of the seeds {first} to {last} have passed after {(int)elapsed.TotalSeconds} s");
    }
}
