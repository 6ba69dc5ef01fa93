using System.Collections.Concurrent;
using System.CommandLine;

namespace RaftKv.Mutation;

/// <summary>
/// Draws mutants of the code that the sweep runs. The sweep judges all of them, the search those of the core that it
/// misses, and unit tests can judge the rest.
/// </summary>
internal static class MutationCommand
{
    public static int Run(string[] arguments)
    {
        var count = Number("--mutants", 150, "How many mutants to judge.");
        var draw = Number("--draw", 1, "Another number draws other mutants.");
        var runs = Number("--runs", 50, "How many seeds that reach a mutant it must pass to survive.");
        var seeds = Number("--seeds", 1000, "The seeds from which to take them: 1 to N.");
        var require = Number("--require", 0, "Fail if less than this percentage of the mutants is noticed.");
        var output = new Option<string>("--output", "-o")
        {
            Description = "The file for the table of mutants.",
            DefaultValueFactory = _ => "mutants.tsv",
        };
        var tests = new Option<string>("--tests")
        {
            Description = "The folders whose tests judge the survivors, such as Consensus,Rpc,Storage.",
            DefaultValueFactory = _ => "",
        };
        var since = new Option<string?>("--since") { Description = "Mutate only the lines changed since this commit." };
        var file = new Argument<string>("FILE") { Description = "The mutants that each seed reaches." };
        var ids = new Argument<int[]>("ID") { Description = "The mutants to judge." };
        var reach = new Command("reach", "Find out which mutants each seed reaches.") { seeds, file };
        reach.SetAction(parsed => Judge.Reach((ulong)parsed.GetValue(seeds), parsed.GetRequiredValue(file)));
        var judge = new Command("judge", "Judge mutants by seeds.") { runs, file, ids };
        judge.SetAction(parsed => Judge.Run(
            parsed.GetRequiredValue(file), parsed.GetValue(runs), parsed.GetRequiredValue(ids)));
        var search = new Command("search", "Judge mutants of the core by the search.") { ids };
        search.SetAction(parsed => SearchJudge.Run(parsed.GetRequiredValue(ids)));
        var root = new RootCommand("Counts how many small mistakes in the libraries the sweep notices.")
        {
            count, draw, since, runs, seeds, require, tests, output, reach, judge, search,
        };
        root.SetAction(parsed => Score(
            parsed.GetValue(count), parsed.GetValue(draw), parsed.GetValue(since), parsed.GetValue(runs),
            parsed.GetValue(seeds), parsed.GetRequiredValue(tests), parsed.GetRequiredValue(output),
            parsed.GetValue(require)));
        return root.Parse(arguments).Invoke();
    }

    private static Option<int> Number(string name, int normal, string description) =>
        new(name) { Description = description, DefaultValueFactory = _ => normal };

    private static int Score(
        int count, int draw, string? since, int runs, int seeds, string tests, string output, int leastPercent)
    {
        var directory = Directory.CreateTempSubdirectory("raftkv-mutants").FullName;
        try
        {
            var places = since is null ? null : ChangedLines.Since(since);
            // Some do not compile, and no seed reaches some.
            var copy = MutatedCopy.Build(Directory.GetCurrentDirectory(), directory, 2 * count, draw, places);
            var bySeeds = Path.Combine(directory, "seeds.txt");
            RunToEnd(copy, "reach", "--seeds", $"{seeds}", bySeeds);
            var reached = SeedReach.Read(bySeeds).SelectMany(seed => seed.Differences.Keys).ToHashSet();
            var runnable = copy.Mutants.Where(mutant => reached.Contains(mutant.Id)).ToArray();
            var judged = runnable.Take(count).ToArray();
            Console.WriteLine(
                $"The code has {copy.Population} mutants. Of {2 * count} drawn, {copy.Mutants.Count} compile and "
                + $"{runnable.Length} are reached. The first {judged.Length} are judged.");

            using var table = new StreamWriter(output) { AutoFlush = true };
            table.WriteLine("place\tbefore\tafter\tverdict");
            var survivors = Survivors(copy, judged, table, "judge", "--runs", $"{runs}", bySeeds);
            Console.WriteLine($"The sweep notices {judged.Length - survivors.Length}.");
            survivors = SurvivorsOfSearch(copy, survivors, table);
            if (tests.Length > 0)
                survivors = SurvivorsOfTests(copy, survivors, table, tests);
            foreach (var mutant in survivors)
                Write(table, mutant, $"{mutant.Remark}");
            Console.WriteLine($"{survivors.Length} survive. See {output}.");
            var percent = 100 * (judged.Length - survivors.Length) / Math.Max(judged.Length, 1);
            if (percent >= leastPercent)
                return 0;
            Console.WriteLine($"FAILED: {percent} % of the mutants are noticed, but {leastPercent} % are required.");
            return 1;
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

    private static Mutant[] SurvivorsOfSearch(MutatedCopy copy, Mutant[] mutants, TextWriter table)
    {
        var ofCore = Array.FindAll(mutants, mutant => mutant.Place.Contains("Consensus", StringComparison.Ordinal));
        var survivors = Survivors(copy, ofCore, table, "search");
        Console.WriteLine($"The search notices {ofCore.Length - survivors.Length} more.");
        return [.. mutants.Except(ofCore), .. survivors];
    }

    private static Mutant[] SurvivorsOfTests(MutatedCopy copy, Mutant[] mutants, TextWriter table, string tests)
    {
        var judge = new TestJudge(copy, tests.Split(','));
        List<Mutant> survivors = [];
        foreach (var mutant in mutants)
        {
            if (judge.ProofAgainst(mutant) is { } proof)
                Write(table, mutant, proof);
            else
                survivors.Add(mutant);
        }

        Console.WriteLine($"Unit tests notice {mutants.Length - survivors.Count} more.");
        return [.. survivors];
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
                if (judge.ExitCode is not (0 or Judge.NeedsNewProcess))
                    Add(left.Dequeue(), "the end of the process");
            }
        });
        return [.. survivors];

        void Add(Mutant mutant, string proof)
        {
            if (proof.StartsWith(Judge.Survives, StringComparison.Ordinal))
                survivors.Enqueue(mutant with { Remark = mutant.Remark ?? proof });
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
