using System.Reflection;
using RaftKv.Consensus;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;

namespace RaftKv.Mutation;

/// <summary>
/// Runs seeds with one mutant after another. Each mutant gets only seeds in which it acts differently. This runs in
/// a process of its own, because a mutant may hang.
/// </summary>
internal static class Judge
{
    /// <summary>The exit code that asks for a new process for the other mutants, as after one that hangs.</summary>
    public const int NeedsNewProcess = 75;

    /// <summary>The first word in the line of a mutant that nothing has noticed.</summary>
    public const string Survives = "survives";

    /// <summary>
    /// A seed takes 50 ms, but the first one needs seconds to compile the code. This is CPU time, because the machine
    /// may be busy.
    /// </summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(12);

    private static readonly Type _switch = typeof(Raft).Assembly.GetType("RaftKv.MutantSwitch")!;
    private static readonly FieldInfo _active = _switch.GetField("Active")!;

    /// <summary>How often each mutant's code was reached.</summary>
    public static int[] Visits { get; } = (int[])_switch.GetField("Visits")!.GetValue(null)!;

    /// <summary>The mutants whose code was reached.</summary>
    public static IEnumerable<int> ReachedIds => Enumerable.Range(1, Visits.Length - 1).Where(id => Visits[id] > 0);

    /// <summary>The mutant that is switched on.</summary>
    public static int Active
    {
        set => _active.SetValue(null, value);
    }

    /// <summary>Writes a line for each seed, with the mutants whose code it reaches.</summary>
    public static int Reach(ulong seeds, string file)
    {
        using var escapes = new EscapeDetector();
        using var writer = new StreamWriter(file);
        var differences = (int[])_switch.GetField("Differences")!.GetValue(null)!;
        _switch.GetField("Compares")!.SetValue(null, true);
        for (var seed = 1UL; seed <= seeds; seed++)
        {
            Array.Clear(Visits);
            Array.Clear(differences);
            var (violation, hash) = RunSeed(seed, escapes);
            if (violation is not null)
                throw new InvalidOperationException($"Seed {seed} fails without any mutant: {violation}");
            writer.WriteLine(new SeedReach(seed, hash, ReachedIds.ToDictionary(id => id, id => differences[id])));
        }

        return 0;
    }

    /// <summary>
    /// Prints a line for each mutant: the seed that failed and the violated property, or else
    /// <see cref="Survives"/> and what the seeds have shown.
    /// </summary>
    /// <param name="file">The file from <see cref="Reach"/>.</param>
    /// <param name="runs">The number of seeds that a mutant must pass to survive.</param>
    /// <param name="mutants">The mutants.</param>
    public static int Run(string file, int runs, IEnumerable<int> mutants)
    {
        var all = SeedReach.Read(file);
        using var escapes = new EscapeDetector();
        var isFresh = true;
        foreach (var mutant in mutants)
        {
            var seeds = SeedReach.Choose(all, mutant, runs);
            // Code that fills a static cache runs in very few seeds, and it needs a process of its own.
            var mayBeCached = seeds.Length is > 0 and <= 3;
            if (mayBeCached && !isFresh)
                return NeedsNewProcess;
            isFresh = false;
            Active = mutant;
            var failed = FirstFailure(seeds, escapes);
            // A mutant may leave damage in static fields, for which the next ones would get the blame.
            Active = 0;
            if (mayBeCached || (failed is { } seed && RunSeed(seed, escapes).Violation is not null))
                return NeedsNewProcess;
        }

        return 0;
    }

    /// <summary>Runs seeds until one fails, and prints the active mutant's line.</summary>
    /// <returns>The seed that failed.</returns>
    private static ulong? FirstFailure(SeedReach[] seeds, EscapeDetector escapes)
    {
        var changed = 0;
        foreach (var (seed, soundHash, _) in seeds)
        {
            using var watch = new Watch(_patience, () => Console.WriteLine($"seed {seed}: does not end"));
            var (violation, hash) = RunSeed(seed, escapes);
            if (violation is not null)
            {
                Console.WriteLine($"seed {seed}: {violation}");
                return seed;
            }

            if (hash != soundHash)
                changed++;
        }

        Console.WriteLine($"{Survives}: {seeds.Length} seeds, of which {changed} have another trace");
        return null;
    }

    private static (string? Violation, UInt128 TraceHash) RunSeed(ulong seed, EscapeDetector escapes)
    {
        try
        {
            var result = Simulation.Run(Schedule.Of(seed), escapes: escapes);
            return (result.Verdict == SeedVerdict.Failed ? result.Property : null, result.TraceHash);
        }
        catch (Exception failure)
        {
            return ($"{failure.GetType().Name}: {failure.Message.ReplaceLineEndings(" ").Replace('\t', ' ')}", 0);
        }
    }

    /// <summary>Ends the process when a seed or a test uses too much CPU time.</summary>
    public sealed class Watch : IDisposable
    {
        private readonly Timer _timer;

        public Watch(TimeSpan patience, Action report)
        {
            var began = Environment.CpuUsage.TotalTime;
            _timer = new Timer(
                _ =>
                {
                    if (Environment.CpuUsage.TotalTime - began < patience)
                        return;
                    report();
                    Environment.Exit(NeedsNewProcess);
                },
                null, patience / 10, patience / 10);
        }

        public void Dispose() => _timer.Dispose();
    }
}
