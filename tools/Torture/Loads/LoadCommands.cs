using System.CommandLine;
using RaftKv.Node.Startup;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>The commands that run the generated loads.</summary>
internal static class LoadCommands
{
    /// <summary>The command <c>loads</c>.</summary>
    public static Command Loads(TextWriter output)
    {
        var names = Names();
        var draw = new Option<int?>("--draw") { Description = "Runs so many loads at random, beside the named ones." };
        var seed = new Option<int>("--seed")
        {
            Description = "Chooses the draw.",
            DefaultValueFactory = _ => Random.Shared.Next(),
        };
        var clients = new Option<Behaviour[]>("--client")
        {
            Description = "A client of each load. Repeat the option for several.",
            DefaultValueFactory = _ => Enum.GetValues<Behaviour>(),
        };
        var build = new Option<FileInfo>("--program") { Description = "The RaftKv.Node of another build." };
        build.AcceptExistingOnly();
        var command = new Command("loads", "Sends large or many calls to each method, and does not always read.")
        {
            names, draw, seed, clients, build,
        };
        return SoakCommands.WithLimit(command, 300, output, async (parsed, directory, limit, log, end) =>
        {
            var all = await GenerateAsync();
            var words = parsed.GetRequiredValue(names);
            var count = parsed.GetValue(draw);
            var loads = words.Length == 0 && count is not null ? [] : Choose(all, words);
            loads.AddRange(Draw(all.Except(loads), count ?? 0, parsed.GetValue(seed)));
            log.Say("run", $"{loads.Count} of {all.Count} loads");
            var program = parsed.GetValue(build) is { } file ? [file.FullName] : NodeProcess.Program;
            using var run = new LoadRun(directory, limit, program, log);
            await run.RunAsync(loads, parsed.GetRequiredValue(clients), end);
        });
    }

    /// <summary>The command <c>turns</c>.</summary>
    public static Command Turns(TextWriter output)
    {
        var names = Names();
        var command = new Command("turns", "Measures each load's longest turn in CPU time, at two sizes. Needs Linux.")
        {
            names,
        };
        command.Validators.Add(result =>
        {
            if (!OperatingSystem.IsLinux())
                result.AddError("This command reads the CPU time of a thread, and needs Linux for that.");
        });
        command.SetAction(async (parsed, end) =>
        {
            await using var member = await LocalMember.StartAsync();
            // JSON is decoded and encoded outside the loop, so it has the turns of gRPC.
            var loads = LoadTable.Generate(member, LoadTable.Recipes).FindAll(load => load.Transport != Transport.Json);
            try
            {
                await TurnBenchmark.RunAsync(member, Choose(loads, parsed.GetRequiredValue(names)), output, end);
                return 0;
            }
            catch (Exception failure) when (failure is InvalidDataException or TimeoutException or IOException)
            {
                await output.WriteLineAsync(failure.Message);
                return 1;
            }
        });
        return command;
    }

    private static Argument<string[]> Names() => new("names")
    {
        Description = "Chooses the loads whose names contain one of these, such as json:KV/Range or :full.",
        DefaultValueFactory = _ => [],
    };

    private static async Task<List<Load>> GenerateAsync()
    {
        await using var member = await LocalMember.StartAsync();
        var loads = LoadTable.Generate(member, LoadTable.Recipes);
        return [.. loads, .. loads.Select(load => load with { IsStoreFull = true })];
    }

    /// <exception cref="InvalidDataException">A word chooses no load.</exception>
    private static List<Load> Choose(List<Load> loads, string[] words)
    {
        if (words.FirstOrDefault(word => !loads.Any(load => Matches(load, word))) is { } unknown)
            throw new InvalidDataException($"No load has '{unknown}' in its name. One name is {loads[0].Name}.");
        return loads.FindAll(load => words.Length == 0 || words.Any(word => Matches(load, word)));

        static bool Matches(Load load, string word) => load.Name.Contains(word, StringComparison.Ordinal);
    }

    private static List<Load> Draw(IEnumerable<Load> loads, int count, int seed)
    {
        var shuffled = loads.ToArray();
        new Random(seed).Shuffle(shuffled);
        return [.. shuffled.Take(count)];
    }
}
