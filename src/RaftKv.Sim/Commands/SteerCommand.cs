using System.CommandLine;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.Seeds;

namespace RaftKv.Sim.Commands;

/// <summary><c>steer</c>: runs a sweep, then varies the runs that reached rare situations or rare code.</summary>
internal static class SteerCommand
{
    private const int MostVariants = 10_000_000;
    private const int ShownSituations = 5;

    private static readonly Situation[] _situations = Enum.GetValues<Situation>();

    public static Command Create()
    {
        var seeds = TextOption.Seeds("1..1000");
        var variants = NumberOption.Count(
            "--variants", "The number of variants that run after the seeds.", 0, MostVariants, usual: 1000);
        var unreached = TextOption.Of(
            "--unreached", "FILE", "Write the lines of the store that no run has reached to this file.");
        var command = new Command("steer", "Run many seeds, then vary those that reached rare situations or rare code.")
        {
            seeds, variants, unreached,
        };
        command.SetAction(parsed =>
        {
            var error = parsed.InvocationConfiguration.Error;
            if (ProbedSimulator.RangeOrComplain(parsed.GetValue(seeds)!, error) is not { } range)
                return ExitCode.WrongUsage;
            // Open it first, so that a wrong name does not cost a whole search.
            using var list = parsed.GetValue(unreached) is { } file ? File.CreateText(file) : TextWriter.Null;
            var probed = new ProbedSimulator();
            return probed.Call<int>(
                Run, range.First, range.Last, parsed.GetValue(variants), probed.Places,
                parsed.InvocationConfiguration.Output, list);
        });
        return command;
    }

    /// <summary>Runs in the <see cref="ProbedSimulator"/>.</summary>
    private static int Run(
        ulong firstSeed, ulong lastSeed, int variants, string?[] places, TextWriter output, TextWriter unreached)
    {
        var steering = new Steering(places.Length, _situations.Length);
        var seeds = SweepOf(new SeedRange(firstSeed, lastSeed), Schedule.Of, steering.AddSeed);
        var exitCode = SweepCommand.Run(seeds, Schedule.Of, reports: 1, json: false, output, replaysFromFiles: false);
        if (exitCode != ExitCode.Good)
        {
            output.WriteLine("No variants ran, because not all seeds have passed. The rest counts the seeds that ran.");
        }
        else if (variants > 0)
        {
            output.WriteLine($"Running {variants} variants of the runs that reached the rarest situations and code. "
                + "They are numbered from 1, and replay only from their files.");
            exitCode = SweepCommand.Run(
                SweepOf(new SeedRange(1, (ulong)variants), steering.Variant, steering.AddVariant),
                steering.Variant, reports: 1, json: false, output, replaysFromFiles: true);
        }

        Report(steering, places, output, unreached);
        return exitCode;

        Sweep SweepOf(SeedRange range, Func<ulong, Schedule> scheduleOf, Action<ulong, ReadOnlySpan<bool>> add) => new(
            () => new ProbedRunner(new LocalRunner(scheduleOf), places.Length, add), range,
            Environment.ProcessorCount, TimeSpan.MaxValue, stopAfter: 1);
    }

    private static void Report(Steering steering, string?[] places, TextWriter output, TextWriter unreached)
    {
        output.WriteLine("seeds  variants  situation");
        foreach (var (situation, runs) in _situations
            .Select(situation => (situation, runs: steering.RunsOf(places.Length + (int)situation)))
            .OrderBy(each => each.runs.Seeds).Take(ShownSituations))
            output.WriteLine($"{runs.Seeds,5}  {runs.Variants,8}  {SweepReport.NameOf($"{situation}")}");
        var code = places.Select((name, place) => (Name: name, Runs: steering.RunsOf(place)))
            .Where(place => place.Name is not null).ToArray();
        output.WriteLine(
            $"The seeds reached {code.Count(place => place.Runs.Seeds > 0)} of {code.Length} blocks in the store. "
            + $"The variants reached {code.Count(place => place.Runs is (0, > 0))} more.");
        foreach (var name in new Coverage(places, place => steering.RunsOf(place) is not (0, 0)).Unreached)
            unreached.WriteLine(name);
    }

    /// <summary>Reports the places and situations that each run has reached.</summary>
    private sealed class ProbedRunner(ISeedRunner runner, int places, Action<ulong, ReadOnlySpan<bool>> add)
        : ISeedRunner
    {
        public SeedResult Run(ulong seed)
        {
            var reached = new bool[places + _situations.Length];
            SeedResult? result = null;
            try
            {
                CodeProbes.Record(reached, () => result = runner.Run(seed));
                foreach (var situation in _situations.Where(result!.HasReached))
                    reached[places + (int)situation] = true;
                return result!;
            }
            finally
            {
                // The next round waits for this run, even if the simulator has failed.
                add(seed, reached);
            }
        }

        public void Dispose() => runner.Dispose();
    }
}
