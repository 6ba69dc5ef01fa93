using System.CommandLine;
using System.CommandLine.Parsing;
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
        var part = new Option<(int Number, int Count)>("--part")
        {
            Description = "Runs only a part of the loads, such as 2/4. Parts can run at the same time.",
            DefaultValueFactory = _ => (1, 1),
            Arity = ArgumentArity.ExactlyOne,
            CustomParser = ParsePart,
        };
        var onEtcd = new Option<bool>("--on-etcd") { Description = "Runs the loads only on real etcd, and reports." };
        var command = new Command("loads", "Sends large or many calls to each method, and does not always read.")
        {
            names, draw, seed, clients, build, part, onEtcd,
        };
        return SoakCommands.WithLimit(command, 300, output, async (parsed, directory, limit, log, end) =>
        {
            var all = await GenerateAsync();
            var words = parsed.GetRequiredValue(names);
            var count = parsed.GetValue(draw);
            var loads = words.Length == 0 && count is not null ? [] : Choose(all, words);
            loads.AddRange(Draw(all.Except(loads), count ?? 0, parsed.GetValue(seed)));
            var (number, parts) = parsed.GetValue(part);
            loads = [.. loads.Where((_, index) => index % parts == number - 1).OrderBy(load => load.IsStoreFull)];
            log.Say("run", $"{loads.Count} of {all.Count} loads");
            var behaviours = parsed.GetRequiredValue(clients);
            using var control = new EtcdControl(directory, limit, all, log);
            if (parsed.GetValue(onEtcd))
            {
                await RunOnEtcdAsync(control, loads, behaviours, log, end);
                return;
            }

            var program = parsed.GetValue(build) is { } file ? [file.FullName] : NodeProcess.Program;
            using var run = new LoadRun(directory, limit, program, control, log);
            await run.RunAsync(loads, behaviours, end);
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
            // JSON is decoded and encoded outside the loop, so it has the turns of gRPC. A spread load has one size.
            var loads = LoadTable.Generate(member, LoadTable.Recipes)
                .FindAll(load => load.Transport != Transport.Json && load.Recipe.Connections is null);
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

    private static (int Number, int Count) ParsePart(ArgumentResult result)
    {
        var text = result.Tokens[0].Value;
        var numbers = text.Split('/').Select(word => int.TryParse(word, out var number) ? number : 0).ToArray();
        if (numbers is [> 0 and var part, var count] && part <= count)
            return (part, count);
        result.AddError($"--part {text} is no part. For the second of four, write 2/4.");
        return default;
    }

    private static async Task RunOnEtcdAsync(
        EtcdControl control, List<Load> loads, Behaviour[] clients, EventLog log, CancellationToken end)
    {
        foreach (var load in loads)
        {
            if (await control.RunAsync(load, clients, end) == ControlResult.None)
                log.Fail("etcd", $"{load.Name} has no result");
            log.Count("loads on etcd");
        }
    }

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
