using System.Collections.Concurrent;
using System.CommandLine;
using System.Globalization;

namespace RaftKv.Mutation;

/// <summary>
/// Draws mutants of the consensus core and the storage. A sweep judges all of them, and unit tests judge those that the
/// sweep misses.
/// </summary>
internal static class MutationCommand
{
    public static int Run(string[] arguments)
    {
        var count = Number("--mutants", 500, "How many mutants to draw.");
        var runs = Number("--runs", 20, "How many seeds that reach a mutant it must pass to survive.");
        var seeds = Number("--seeds", 300, "The seeds from which to take them: 1 to N.");
        var output = new Option<string>("--output", "-o")
        {
            Description = "The file for the table of mutants.",
            DefaultValueFactory = _ => "mutants.tsv",
        };
        var tests = new Option<string>("--tests")
        {
            Description = "The namespaces in tests/Scenarios whose tests judge, with commas between them.",
            DefaultValueFactory = _ => "Consensus,Storage,Scripts,Replicas,Operations,Releases",
        };
        var file = new Argument<string>("FILE") { Description = "The mutants that each seed reaches." };
        var ids = new Argument<int[]>("ID") { Description = "The mutants to judge." };
        var reach = new Command("reach", "Find out which mutants each seed reaches.") { seeds, file };
        reach.SetAction(parsed => Judge.Reach((ulong)parsed.GetValue(seeds), parsed.GetRequiredValue(file)));
        var judge = new Command("judge", "Judge mutants by seeds.") { runs, file, ids };
        judge.SetAction(parsed => Judge.Run(
            parsed.GetRequiredValue(file), parsed.GetValue(runs), parsed.GetRequiredValue(ids)));
        var reachTests = new Command("reach-tests", "Find out which mutants each unit test reaches.") { tests, file };
        reachTests.SetAction(parsed => TestJudge.Reach(
            parsed.GetRequiredValue(file), parsed.GetRequiredValue(tests).Split(',')));
        var judgeTests = new Command("judge-tests", "Judge mutants by unit tests.") { tests, file, ids };
        judgeTests.SetAction(parsed => TestJudge.Run(
            parsed.GetRequiredValue(file), parsed.GetRequiredValue(tests).Split(','), parsed.GetRequiredValue(ids)));
        var root = new RootCommand("Counts how many small changes of Consensus/ and Storage/ tests and sweeps notice.")
        {
            count, runs, seeds, tests, output, reach, judge, reachTests, judgeTests,
        };
        root.SetAction(parsed => Score(
            parsed.GetValue(count), parsed.GetValue(runs), parsed.GetValue(seeds), parsed.GetRequiredValue(tests),
            parsed.GetRequiredValue(output)));
        return root.Parse(arguments).Invoke();
    }

    private static Option<int> Number(string name, int normal, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => normal };

    private static int Score(int count, int runs, int seeds, string tests, string output)
    {
        var directory = Directory.CreateTempSubdirectory("raftkv-mutants").FullName;
        try
        {
            var copy = MutatedCopy.Build(Directory.GetCurrentDirectory(), directory);
            var (byTests, bySeeds) = (Path.Combine(directory, "tests.tsv"), Path.Combine(directory, "seeds.txt"));
            RunToEnd(copy, "reach-tests", "--tests", tests, byTests);
            RunToEnd(copy, "reach", "--seeds", $"{seeds}", bySeeds);
            var drawn = Mutant.Draw(copy.Mutants, count);
            Console.WriteLine($"{copy.Mutants.Count} mutants compile, of which {drawn.Length} are drawn");
            using var table = new StreamWriter(output) { AutoFlush = true };
            table.WriteLine("place\tbefore\tafter\tnoticed by");
            var afterSweep = Survivors(copy, drawn, table, "judge", "--runs", $"{runs}", bySeeds);
            var survivors = Survivors(copy, afterSweep, table, "judge-tests", "--tests", tests, byTests);
            foreach (var mutant in survivors)
                Write(table, mutant, "");
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"The sweep notices {drawn.Length - afterSweep.Length}, unit tests notice "
                + $"{afterSweep.Length - survivors.Length} more, and {survivors.Length} survive. See {output}."));
            return 0;
        }
        catch (InvalidOperationException failure)
        {
            Console.Error.WriteLine(failure.Message);
            return 1;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static void RunToEnd(MutatedCopy copy, params string[] command)
    {
        using var process = copy.Start(command);
        process.WaitForExit();
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"'{command[0]}' failed without any mutant, so there is no score.");
    }

    /// <summary>Judges mutants in several processes, and writes those that are noticed to the table.</summary>
    /// <returns>The other mutants.</returns>
    private static Mutant[] Survivors(
        MutatedCopy copy, Mutant[] mutants, TextWriter table, params string[] command)
    {
        var survivors = new ConcurrentQueue<Mutant>();
        var parts = mutants.Chunk((mutants.Length / Environment.ProcessorCount) + 1);
        Parallel.ForEach(parts, part =>
        {
            var left = new Queue<Mutant>(part);
            while (left.Count > 0)
            {
                using var judge = copy.Start([.. command, .. left.Select(mutant => $"{mutant.Id}")]);
                while (judge.StandardOutput.ReadLine() is { } proof)
                    Add(left.Dequeue(), proof);
                judge.WaitForExit();
                if (judge.ExitCode is not (0 or Judge.Hangs))
                    Add(left.Dequeue(), "the end of the process");
            }
        });
        return [.. survivors];

        void Add(Mutant mutant, string proof)
        {
            if (proof.Length == 0)
                survivors.Enqueue(mutant);
            else
                Write(table, mutant, proof);
        }
    }

    private static void Write(TextWriter table, Mutant mutant, string proof)
    {
        lock (table)
            table.WriteLine(string.Join('\t', mutant.Place, mutant.Before, mutant.After, proof));
    }
}
