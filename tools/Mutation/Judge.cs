using System.Globalization;
using System.Reflection;
using RaftKv.Consensus;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace RaftKv.Mutation;

/// <summary>
/// Runs seeds with one mutant after another. Each mutant gets only seeds that reach its place in the code. This runs in
/// a process of its own, because a mutant may hang.
/// </summary>
internal static class Judge
{
    /// <summary>The exit code after a mutant that hangs or does lasting damage. The rest get a new process.</summary>
    public const int Hangs = 75;

    /// <summary>
    /// A seed takes 50 ms, but the first one needs seconds to compile the code. This is CPU time, because the machine
    /// may be busy.
    /// </summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(12);

    private static readonly Type _switch = typeof(Raft).Assembly.GetType("RaftKv.MutantSwitch")!;
    private static readonly FieldInfo _active = _switch.GetField("Active")!;

    /// <summary>Whether each mutant's code was reached.</summary>
    public static bool[] Reached { get; } = (bool[])_switch.GetField("Reached")!.GetValue(null)!;

    /// <summary>The mutants whose code was reached.</summary>
    public static IEnumerable<int> ReachedIds => Enumerable.Range(1, Reached.Length - 1).Where(id => Reached[id]);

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
        for (var seed = 1UL; seed <= seeds; seed++)
        {
            Array.Clear(Reached);
            if (Violation(seed, escapes) is { } violation)
                throw new InvalidOperationException($"Seed {seed} fails without any mutant: {violation}");
            writer.WriteLine(string.Join(' ', ReachedIds));
        }

        return 0;
    }

    /// <summary>
    /// Prints a line for each mutant: the seed that failed and the violated property; nothing if all passed.
    /// </summary>
    /// <param name="file">The file from <see cref="Reach"/>.</param>
    /// <param name="runs">The number of seeds that a mutant must pass to survive.</param>
    /// <param name="mutants">The mutants.</param>
    public static int Run(string file, int runs, IEnumerable<int> mutants)
    {
        var reached = File.ReadLines(file).Select(line => line.Split(' ').ToHashSet()).ToArray();
        using var escapes = new EscapeDetector();
        foreach (var mutant in mutants)
        {
            Active = mutant;
            var id = mutant.ToString(CultureInfo.InvariantCulture);
            var (run, failed, violation) = (0, 0, "");
            foreach (var seed in Enumerable.Range(1, reached.Length).Where(seed => reached[seed - 1].Contains(id)))
            {
                run++;
                using var watch = new Watch(_patience, () => Console.WriteLine($"seed {seed}: does not end"));
                if (Violation((ulong)seed, escapes) is { } found)
                    (failed, violation) = (seed, found);
                if (failed > 0 || run == runs)
                    break;
            }

            Console.WriteLine(failed == 0 ? "" : $"seed {failed}: {violation}");
            // A mutant may leave damage in static fields, for which the next ones would get the blame.
            Active = 0;
            if (failed > 0 && Violation((ulong)failed, escapes) is not null)
                return Hangs;
        }

        return 0;
    }

    private static string? Violation(ulong seed, EscapeDetector escapes)
    {
        try
        {
            var result = Simulation.Run(Schedule.Of(seed), escapes: escapes);
            return result.Verdict == SeedVerdict.Failed ? result.Property : null;
        }
        catch (Exception failure)
        {
            return $"{failure.GetType().Name}: {failure.Message.ReplaceLineEndings(" ").Replace('\t', ' ')}";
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
                    Environment.Exit(Hangs);
                },
                null, patience / 10, patience / 10);
        }

        public void Dispose() => _timer.Dispose();
    }
}
