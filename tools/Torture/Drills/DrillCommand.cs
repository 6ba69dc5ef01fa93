using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using RaftKv.Node.Startup;

namespace RaftKv.Torture.Drills;

/// <summary>The command <c>drills</c>.</summary>
internal sealed class DrillCommand : Command
{
    private readonly Argument<string[]> _names = new("names")
    {
        Description = "Chooses the drills whose names contain one of these, such as cut or leader.",
        DefaultValueFactory = _ => [],
    };

    private readonly Option<DirectoryInfo> _build = Build("--build", "The folder of a build to test instead of this.");
    private readonly Option<DirectoryInfo> _release = Build("--last-release", "The folder of the last release.");
    private readonly Option<string> _etcd = new("--etcd") { Description = "The program of etcd." };

    private readonly Option<bool> _steady = new("--steady")
    {
        Description = "Runs only the steady drills, and compares their counts with the committed ones.",
    };

    private readonly TextWriter _output;

    public DrillCommand(TextWriter output)
        : base("drills", "Runs the same fault beside the same clients on this build, the last release and etcd.")
    {
        _output = TextWriter.Synchronized(output);
        Add(_names);
        foreach (var option in (Option[])[_build, _release, _etcd, _steady])
            Add(option);
        Validators.Add(result =>
        {
            if (!OperatingSystem.IsLinux())
                result.AddError("The drills need Linux.");
            Option[] controls = [_release, _etcd, _steady];
            if (controls.All(option => result.GetResult(option) is not { Implicit: false }))
                result.AddError("The drills need a control: --last-release, --etcd or --steady.");
        });
        SetAction(RunAsync);
    }

    private static Option<DirectoryInfo> Build(string name, string description) =>
        new Option<DirectoryInfo>(name) { Description = description }.AcceptExistingOnly();

    private static string[] CommandOf(DirectoryInfo build) =>
        ["dotnet", Path.Combine(build.FullName, "RaftKv.Node.dll")];

    /// <returns>The first line of the answer; <see langword="null"/> if the program does not run.</returns>
    private static async Task<string?> AskVersionAsync(string[] command)
    {
        try
        {
            var result = await Process.RunAndCaptureTextAsync(command[0], command[1..]);
            return result.ExitStatus.ExitCode == 0 ? result.StandardOutput.Split('\n')[0] : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken end)
    {
        var isSteady = parsed.GetValue(_steady);
        var words = parsed.GetRequiredValue(_names);
        var known = DrillTable.All.Where(drill => drill.IsSteady || !isSteady).ToList();
        if (words.FirstOrDefault(word => !known.Exists(drill => Matches(drill, word))) is { } unknown)
            return Refuse($"No drill has '{unknown}' in its name: {string.Join(' ', known.Select(each => each.Name))}");
        var programs = ProgramsOf(parsed);
        var versions = programs.Select(each => (each.Name, Command: each.AskingVersion))
            .Append(("the clients", ["etcdctl", "version"]));
        foreach (var (name, command) in versions)
        {
            if (await AskVersionAsync(command) is not { } version)
                return Refuse($"The drills need `{string.Join(' ', command)}` to work.");
            _output.WriteLine($"{name}: {version}");
        }

        var directory = Directory.CreateTempSubdirectory("raftkv-drills-").FullName;
        var contestants = programs.ConvertAll(program => ContestantOf(program, directory, end));
        if (isSteady)
            contestants.Add(new Contestant("expected", (drill, _) => Task.FromResult(DrillFiles.ExpectedOf(drill))));
        var drills = known.Where(drill => words.Length == 0 || words.Any(word => Matches(drill, word)));
        var excuses = isSteady ? [] : DrillFiles.Excused.ToDictionary();
        var done = await CompareAsync(drills.Select(drill => new Comparison(drill, contestants, excuses)), end);
        return Conclude(done, isSteady, directory, end);

        static bool Matches(Drill drill, string word) => drill.Name.Contains(word, StringComparison.Ordinal);
    }

    private List<DrillProgram> ProgramsOf(ParseResult parsed)
    {
        var own = parsed.GetValue(_build) is { } build ? CommandOf(build) : NodeProcess.Program;
        List<DrillProgram> programs = [DrillProgram.OfRaftKv("this build", own)];
        if (parsed.GetValue(_release) is { } release)
            programs.Add(DrillProgram.OfRaftKv("last release", CommandOf(release)));
        if (parsed.GetValue(_etcd) is { } etcd)
            programs.Add(DrillProgram.OfEtcd(etcd));
        return programs;
    }

    private Contestant ContestantOf(DrillProgram program, string directory, CancellationToken end) =>
        new(program.Name, async (drill, run) =>
        {
            var folder = Path.Combine(directory, $"{drill.Name}.{run}.{program.Name.Replace(' ', '-')}");
            var outcome = await DrillRun.RunAsync(drill, program, folder, end);
            var counts = string.Join("; ", outcome.Counts.Select(count => $"{count.Key} {count.Value}"));
            var result = outcome.Problem is { } problem ? $"no verdict: {problem}" : counts is "" ? "no harm" : counts;
            var stall = outcome.Stall is null ? "" : $" (but {outcome.Stall})";
            _output.WriteLine($"{drill.Name}, run {run}, {program.Name}: {result}{stall}");
            return outcome;
        });

    /// <returns>The comparisons that have ended before the token.</returns>
    private static async Task<List<Comparison>> CompareAsync(IEnumerable<Comparison> comparisons, CancellationToken end)
    {
        List<Comparison> done = [];
        try
        {
            foreach (var comparison in comparisons)
            {
                await comparison.RunAsync();
                done.Add(comparison);
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The table shows what is known.
        }

        return done;
    }

    private int Conclude(List<Comparison> done, bool isSteady, string directory, CancellationToken end)
    {
        foreach (var line in done.Count > 0 ? ComparisonTable.Lines(done).Prepend("") : [])
            _output.WriteLine(line);
        var failed = done.Count(comparison => comparison.HasFailed);
        var open = done.Count(comparison => comparison is { HasFailed: false, Undecided.Count: > 0 });
        var passed = done.Count - failed - open;
        _output.WriteLine($"\n{passed} drills passed, {failed} failed, {open} without a verdict");
        if (failed + open > 0)
            _output.WriteLine($"The logs are in {directory}.");
        else
            Directory.Delete(directory, recursive: true);
        // A busy moment of the machine must not stop a change, but it must stop a release.
        var lacksVerdict = end.IsCancellationRequested || (isSteady ? open > passed : open > 0);
        return failed > 0 ? 1 : lacksVerdict ? 3 : 0;
    }

    private int Refuse(string problem)
    {
        _output.WriteLine(problem);
        return 2;
    }
}
