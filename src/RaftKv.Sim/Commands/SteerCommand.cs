using System.CommandLine;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Commands;

/// <summary><c>steer</c>: runs a sweep, then varies the timing of seeds that reached rare situations.</summary>
internal static class SteerCommand
{
    public static Command Create()
    {
        var seeds = new Option<string>("--seeds")
        {
            Description = "The first and the last seed.",
            HelpName = "A..B",
            DefaultValueFactory = _ => "1..1000",
        };
        var command = new Command("steer", "Run many seeds, then vary those that reached rare situations.") { seeds };
        command.SetAction(parsed =>
        {
            var text = parsed.GetRequiredValue(seeds);
            if (SeedRange.TryParse(text, out var range) && !range.IsEndless)
                return Run(range, parsed.InvocationConfiguration.Output);
            parsed.InvocationConfiguration.Error.WriteLine(
                $"--seeds: '{text}' is not of the form A..B with A at most B.");
            return ExitCode.WrongUsage;
        });
        return command;
    }

    private static int Run(SeedRange range, TextWriter output)
    {
        var reached = new List<(Situation, ulong)>();
        var seeds = new Sweep(range, Environment.ProcessorCount, TimeSpan.MaxValue)
        {
            Observe = result => reached.AddRange(result.Situations?.Reached.Select(each => (each, result.Seed)) ?? []),
        };
        var exitCode = SweepCommand.Run(seeds, reports: 1, json: false, output);
        if (exitCode != ExitCode.Good || reached.Count == 0)
            return exitCode;

        output.WriteLine("Now the seeds that reached the rarest situations run with different timing. "
            + "These variants are numbered from 1, and replay only from their files.");
        var steering = new Steering(reached);
        var variants = new Sweep(
            new SeedRange(1, (ulong)seeds.Finished), Environment.ProcessorCount, TimeSpan.MaxValue,
            createRunner: () => new ClusterRunner(steering.Variant));
        exitCode = SweepCommand.Run(variants, reports: 1, json: false, output, steering.Variant);
        output.WriteLine("seeds  variants  situation");
        foreach (var target in steering.Targets)
            output.WriteLine($"{seeds.Result.Situations[target],5}  "
                + $"{variants.Result.Situations.GetValueOrDefault(target),8}  {SweepReport.NameOf(target)}");
        return exitCode;
    }
}
