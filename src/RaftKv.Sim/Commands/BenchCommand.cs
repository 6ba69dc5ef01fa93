using System.CommandLine;
using System.Globalization;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Commands;

/// <summary>
/// <c>bench</c>: measures how fast worlds of one size run on one core, with all checks on. The figures are per
/// CPU-second, because the machines that run it are rarely idle.
/// </summary>
internal static class BenchCommand
{
    private const ulong FirstSeed = 1_000_000;

    public static Command Create()
    {
        var count = NumberOption.Count("--count", "The number of schedules in each round.", 1, 1_000_000, usual: 100);
        var rounds = NumberOption.Count(
            "--rounds", "The number of rounds. The result is the median without the first.", 2, 1_000_000, usual: 6);
        var harsh = new Option<bool>("--harsh")
        {
            Description = "Add slow links, hanging disks, transfers, changes of members and more operations.",
        };
        var command = new Command("bench", "Measure how many schedules of 5 nodes, 4 clients and 20 s one core runs.")
        {
            count, rounds, harsh,
        };
        command.SetAction(parsed => Run(
            parsed.GetValue(count), parsed.GetValue(rounds),
            parsed.GetValue(harsh) ? Benchmarks.Harsh : Benchmarks.Plain));
        return command;
    }

    private static int Run(int count, int rounds, Func<IDecisions, SeedConfiguration> shape)
    {
        using var escapes = new EscapeDetector();
        var perSecond = new List<double>();
        Console.WriteLine("round\tschedules/CPU-s\tsim-s/CPU-s\tevents/CPU-s\toperations\tbytes/event\tgen0");
        for (var round = 0; round < rounds; round++)
        {
            var (cpu, bytes, collections) =
                (Environment.CpuUsage.TotalTime, GC.GetTotalAllocatedBytes(), GC.CollectionCount(0));
            var (simulated, events, operations) = (TimeSpan.Zero, 0L, 0L);
            for (var seed = FirstSeed; seed < FirstSeed + (ulong)count; seed++)
            {
                var result = Schedule.Of(seed, shape).Run(escapes: escapes);
                if (result.Verdict == SeedVerdict.Failed)
                {
                    Console.Error.WriteLine($"seed {seed} failed: {result.Violation}");
                    return ExitCode.Violation;
                }

                simulated += result.SimulatedTime;
                events += result.Events;
                operations += result.Operations;
            }

            var seconds = (Environment.CpuUsage.TotalTime - cpu).TotalSeconds;
            perSecond.Add(count / seconds);
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{round}\t{count / seconds:F1}\t{simulated.TotalSeconds / seconds:F0}\t{events / seconds:F0}\t"
                + $"{operations / count}\t{(GC.GetTotalAllocatedBytes() - bytes) / events}\t"
                + $"{GC.CollectionCount(0) - collections}"));
        }

        var counted = perSecond.Skip(1).Order().ToArray();
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"median {counted[counted.Length / 2]:F1} schedules per CPU-second"));
        return ExitCode.Good;
    }
}
