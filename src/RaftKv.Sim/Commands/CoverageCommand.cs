using System.CommandLine;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.Seeds;

namespace RaftKv.Sim.Commands;

/// <summary><c>coverage</c>: runs a sweep, and says which code and which pairs it does not reach.</summary>
internal static class CoverageCommand
{
    public static Command Create()
    {
        var seeds = TextOption.Seeds("1..1000");
        var focus = SweepCommand.FocusOption(ClusterScenario.Instance);
        var unreached = TextOption.Of(
            "--unreached", "FILE", "Write the file and line of all code that no seed has reached to this file.");
        var require = TextOption.Of(
            "--require", "FILE",
            "Fail if a folder is below its share in this file. Each line has a folder and a percentage.");
        var command = new Command("coverage", "Run many seeds, and say how much of the store's code they reach.")
        {
            seeds, focus, unreached, require,
        };
        command.SetAction(parsed =>
        {
            var (output, error) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
            if (ProbedSimulator.RangeOrComplain(parsed.GetValue(seeds)!, error) is not { } range)
                return ExitCode.WrongUsage;
            if (!SweepCommand.HasSeeds(ClusterScenario.Instance, range, parsed.GetValue(focus), error))
                return ExitCode.WrongUsage;
            Dictionary<string, int>? recorded;
            try
            {
                recorded = parsed.GetValue(require) is { } shares ? Coverage.ParseShares(File.ReadLines(shares)) : null;
            }
            catch (FormatException problem)
            {
                error.WriteLine($"{parsed.GetValue(require)}: {problem.Message}.");
                return ExitCode.WrongUsage;
            }

            // Open it first, so that a wrong name does not cost a whole sweep.
            using var list = parsed.GetValue(unreached) is { } file ? File.CreateText(file) : TextWriter.Null;
            var probed = new ProbedSimulator();
            var reached = new bool[probed.Places.Length];
            var exitCode = probed.Call<int>(Run, range.First, range.Last, parsed.GetValue(focus), reached, output);
            var coverage = new Coverage(probed.Places, place => reached[place]);
            foreach (var place in coverage.Unreached)
                list.WriteLine(place);
            output.WriteLine();
            output.WriteLine("the code that the seeds have reached:");
            output.WriteLine("share  unreached  blocks  folder");
            foreach (var (share, missed) in coverage.Shares.Select(share => (share, share.Places - share.Reached)))
                output.WriteLine($"{share.Percent,3} %  {missed,9}  {share.Places,6}  {share.Folder}");
            string[] shortfalls = recorded is null ? [] : [.. coverage.Shortfalls(recorded)];
            if (shortfalls.Length == 0)
                return exitCode;
            output.WriteLine(string.Join(Environment.NewLine, shortfalls));
            output.WriteLine("FAILED: give the new code a workload. --unreached lists its lines.");
            return ExitCode.Violation;
        });
        return command;
    }

    /// <summary>Runs in the <see cref="ProbedSimulator"/>.</summary>
    private static int Run(ulong firstSeed, ulong lastSeed, string? focus, bool[] reached, TextWriter output)
    {
        var pairs = new PairCoverage();
        var sweep = new Sweep(
            () => new ProbedRunner(pairs.CreateRunner(), reached), new SeedRange(firstSeed, lastSeed),
            Environment.ProcessorCount, TimeSpan.MaxValue)
        {
            Includes = seed => ClusterScenario.Instance.HasFocus(seed, focus),
        };
        var exitCode = SweepCommand.Run(sweep, Schedule.Of, reports: 0, json: false, output, replaysFromFiles: false);
        pairs.Write(output);
        return exitCode;
    }

    /// <summary>All threads share one array, because they only ever set its elements.</summary>
    private sealed class ProbedRunner(ISeedRunner runner, bool[] reached) : ISeedRunner
    {
        public SeedResult Run(ulong seed)
        {
            SeedResult? result = null;
            CodeProbes.Record(reached, () => result = runner.Run(seed));
            return result!;
        }

        public void Dispose() => runner.Dispose();
    }
}
