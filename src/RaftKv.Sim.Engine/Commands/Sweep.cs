using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace RaftKv.Sim.Commands;

/// <summary>
/// Runs many seeds on several threads. Each thread runs one world at a time. The digest of the trace hashes does not
/// depend on the order in which seeds finish.
/// </summary>
/// <param name="createRunner">Creates what runs the seeds of one thread.</param>
/// <param name="range">The first and the last seed.</param>
/// <param name="jobs">The number of threads.</param>
/// <param name="timeLimit">The time after which no further seed begins.</param>
/// <param name="stopAfter">The number of failures after which no further seed begins.</param>
/// <param name="shard">The part of the range to run; null: all of it.</param>
internal sealed class Sweep(
    Func<ISeedRunner> createRunner,
    SeedRange range,
    int jobs,
    TimeSpan timeLimit,
    int stopAfter = int.MaxValue,
    Shard? shard = null)
{
    /// <summary>The most failed seeds that a line of progress names.</summary>
    private const int NamedSeeds = 5;

    private readonly Shard _shard = shard ?? Shard.Whole;
    private readonly Lock _lock = new();
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly TimeSpan _cpuBefore = Environment.CpuUsage.TotalTime;
    private readonly List<SeedResult> _notPassed = [];
    private readonly OrderedDictionary<string, int> _situations = [];
    private readonly OrderedDictionary<string, long> _faults = [];
    private readonly Dictionary<string, long> _restarts = [];
    private readonly SortedDictionary<string, int> _assertions = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ExpectationCount> _expectations = new(StringComparer.Ordinal);
    private IReadOnlyList<DeploymentCount>? _deployments;
    private ulong _begun;
    private ulong _ended;
    private TimeSpan _cpuElsewhere;
    private double? _longestWait;
    private long _timedCalls;
    private bool _hasStuckSeed;
    private ExceptionDispatchInfo? _problem;

    /// <summary>Says which seeds of the range run; the others are skipped.</summary>
    public Func<ulong, bool> Includes { get; init; } = _ => true;

    /// <summary>Whether the first seed runs even if the time limit is over by then.</summary>
    public bool InsistsOnOneSeed { get; init; }

    public int Finished { get; private set; }
    public int Failed { get; private set; }
    private int Undecided { get; set; }
    private long Events { get; set; }
    private long Operations { get; set; }
    private long UnknownOperations { get; set; }
    private long Elections { get; set; }
    public TimeSpan SimulatedTime { get; private set; }
    private UInt128 Digest { get; set; }
    public TimeSpan Wall => Stopwatch.GetElapsedTime(_started);

    /// <summary>The number of requested seeds that have not begun.</summary>
    public ulong Unrun => range.IsEndless ? 0 : _shard.SeedsIn(range) - _begun;

    /// <summary>True if <see cref="Stop"/> was called.</summary>
    public bool IsInterrupted { get; private set; }

    /// <summary>The results of failed and undecided seeds, ordered by seed.</summary>
    public IReadOnlyList<SeedResult> NotPassed => [.. _notPassed.OrderBy(result => result.Seed)];

    /// <summary>The result so far.</summary>
    public SweepResult Result => new()
    {
        Seeds = Finished,
        Failed = Failed,
        Undecided = Undecided,
        Unrun = Unrun,
        IsInterrupted = IsInterrupted,
        Operations = Operations,
        UnknownOperations = UnknownOperations,
        Elections = Elections,
        LongestWait = _longestWait,
        TimedCalls = _timedCalls,
        Events = Events,
        SimSeconds = SimulatedTime.TotalSeconds,
        CpuSeconds = Math.Round((Environment.CpuUsage.TotalTime - _cpuBefore + _cpuElsewhere).TotalSeconds, 3),
        WallSeconds = Math.Round(Wall.TotalSeconds, 3),
        Hash = SweepResult.HashOf(Digest),
        Situations = new(_situations),
        Faults = new(_faults),
        Assertions = _assertions.Count == 0 ? null : new(_assertions),
        Expectations = _expectations.Count == 0 ? null : new(_expectations),
        Restarts = SweepResult.Sum(_restarts),
        Deployments = _deployments,
        Range = range,
        Shard = _shard,
        Findings =
        [
            .. NotPassed.Select(result => new SweepResult.Finding(result.Seed, result.Verdict, result.Violation)
            {
                Stack = result.Stack,
                StuckEvent = result.StuckAt?.Event,
            }),
        ],
    };

    /// <summary>The first few failed seeds in brackets; empty if there is none.</summary>
    public string FailedSeeds
    {
        get
        {
            var seeds = NotPassed.Where(result => result.Verdict == SeedVerdict.Failed).Select(result => result.Seed);
            return Failed == 0 ? "" : $" ({string.Join(' ', seeds.Take(NamedSeeds))})";
        }
    }

    /// <summary>How near the sweep is to its last seed, or to its time limit. Any thread may ask.</summary>
    public string ReadProgress()
    {
        lock (_lock)
        {
            var seeds = range.IsEndless
                ? SweepReport.Count(Finished, "seed")
                : $"{_ended} of {SweepReport.Count(_shard.SeedsIn(range), "seed")}";
            return $"{seeds}, {Failed} failed{FailedSeeds}";
        }
    }

    /// <summary>Runs all seeds, and calls <paramref name="progress"/> a few times a second.</summary>
    public void Run(Action<Sweep>? progress)
    {
        using var deadline = new CommandDeadline(timeLimit);
        var workers = Enumerable.Range(0, jobs).Select(_ => new Thread(Work)).ToArray();
        foreach (var worker in workers)
            worker.Start();
        foreach (var worker in workers)
        {
            while (!worker.Join(TimeSpan.FromMilliseconds(250)))
            {
                lock (_lock)
                    progress?.Invoke(this);
            }
        }

        _problem?.Throw();
    }

    /// <summary>Ends the sweep when the running seeds have finished.</summary>
    public void Stop()
    {
        lock (_lock)
            IsInterrupted = true;
    }

    private void Work()
    {
        try
        {
            using var runner = createRunner();
            while (TakeSeed() is { } seed)
            {
                var result = Includes(seed) ? Run(seed, runner) : null;
                lock (_lock)
                {
                    _ended++;
                    if (result is not null)
                        Add(result);
                }
            }
        }
        catch (Exception problem)
        {
            // On this thread, it would end the process, which may be a test runner.
            _problem = ExceptionDispatchInfo.Capture(problem);
            Stop();
        }
    }

    private static SeedResult Run(ulong seed, ISeedRunner runner)
    {
        try
        {
            return runner.Run(seed);
        }
        catch (StuckException stuck)
        {
            return stuck.ResultOf(seed);
        }
        catch (Exception failure)
        {
            // A bug in the simulator itself also fails the seed, so that the report names the seed.
            return SeedResult.Broken(seed, $"{failure}");
        }
    }

    private ulong? TakeSeed()
    {
        lock (_lock)
        {
            // Each stuck seed keeps a processor busy until the process ends.
            var isLate = Wall >= timeLimit && !(InsistsOnOneSeed && _begun == 0);
            var isOver = isLate || IsInterrupted || Failed >= stopAfter || _hasStuckSeed;
            return isOver || _begun >= _shard.SeedsIn(range) ? null : _shard.Seed(range, _begun++);
        }
    }

    private void Add(SeedResult result)
    {
        Finished++;
        _hasStuckSeed |= result.StuckAt is not null;
        Events += result.Events;
        Operations += result.Operations;
        UnknownOperations += result.UnknownOperations;
        Elections += result.Elections;
        _timedCalls += result.TimedCalls;
        if (result.LongestWait is { } wait)
            _longestWait = Math.Max(_longestWait ?? 0, Math.Round(wait, 1));
        SimulatedTime += result.SimulatedTime;
        foreach (var (name, isReached) in result.Situations)
            _situations[name] = _situations.GetValueOrDefault(name) + (isReached ? 1 : 0);
        foreach (var (name, count) in result.Faults)
            _faults[name] = _faults.GetValueOrDefault(name) + count;
        foreach (var (type, count) in result.Restarts)
            _restarts[type] = _restarts.GetValueOrDefault(type) + count;
        foreach (var (name, wasTrue) in result.Assertions)
            _assertions[name] = _assertions.GetValueOrDefault(name) + (wasTrue ? 1 : 0);
        foreach (var each in result.Expectations)
            new ExpectationCount(Seeds: 1, each.Problem) { IsAdvice = each.IsAdvice }.AddTo(_expectations, each.Name);
        if (result.Deployments.Count > 0)
            _deployments = DeploymentCount.Sum(result.Deployments.Concat(_deployments ?? []));
        _cpuElsewhere += result.CpuElsewhere;
        Digest += result.TraceHash * (2 * (UInt128)result.Seed + 1);
        if (result.Verdict == SeedVerdict.Failed)
            Failed++;
        if (result.Verdict == SeedVerdict.Undecided)
            Undecided++;
        if (result.Verdict != SeedVerdict.Passed)
            _notPassed.Add(result);
    }
}
