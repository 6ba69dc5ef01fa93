using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftKv.Mutation;

/// <summary>A copy of the repository, built with a sample of mutants.</summary>
internal sealed partial class MutatedCopy(string directory)
{
    private readonly HashSet<int> _planted = [];

    /// <summary>The mutants whose <see cref="Difference"/> compiles. A lambda cannot capture every variable.</summary>
    private readonly HashSet<int> _compared = [];

    /// <summary>How many mutants the code has.</summary>
    public int Population { get; private set; }

    /// <summary>The mutants that were drawn and compile, in the order of the draw.</summary>
    public IReadOnlyList<Mutant> Mutants { get; private set; } = [];

    /// <summary>Describes a process that runs an assembly with mutants.</summary>
    public static ProcessStartInfo StartInfoOf(string[] arguments) => new("dotnet", arguments)
    {
        RedirectStandardOutput = true,
        RedirectStandardError = true,
        // A mutant may allocate without end.
        Environment = { ["DOTNET_GCHeapHardLimit"] = "0x80000000" },
    };

    /// <summary>Starts this program, built together with the mutants.</summary>
    public Process Start(params string[] arguments)
    {
        var process = Process.Start(StartInfoOf([ProgramOf("tools/Mutation", "Mutation"), .. arguments]))!;

        // The runtime prints every frame of a stack that a mutant has overflowed.
        const int MostErrorLines = 20;
        var lines = 0;
        process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is not null && ++lines <= MostErrorLines)
                Console.Error.WriteLine(line.Data);
        };
        process.BeginErrorReadLine();
        return process;
    }

    /// <summary>Copies the last commit of a repository and builds it with mutants.</summary>
    public static MutatedCopy Build(string repository, string directory, int count, long draw, ISet<string>? places)
    {
        var copy = new MutatedCopy(directory);
        _ = Run("git", ["clone", "--quiet", "--shared", repository, directory]);
        if (!Directory.Exists(Path.Combine(directory, "src/RaftKv")))
            throw new InvalidOperationException($"{repository} is not the root of a clone of RaftKv.");
        copy.Plant(count, draw, places);
        copy.LeaveOutErrors(copy.Compile("tools/Mutation"));
        return copy;
    }

    /// <summary>Builds a further project with the mutants, and returns its assembly.</summary>
    public string AddProgram(string project, string name)
    {
        if (Compile(project) is var errors && CompilerError().IsMatch(errors))
            throw new InvalidOperationException($"{project} does not compile with the mutants:\n{errors}");
        return ProgramOf(project, name);
    }

    private string ProgramOf(string project, string name) =>
        Path.Combine(directory, project, "bin/Release/net11.0", $"{name}.dll");

    private string Compile(string project) => Run("dotnet",
    [
        "build", Path.Combine(directory, project), "-c", "Release", "-v", "quiet", "-clp:ErrorsOnly",
        "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false",
    ]);

    private void Plant(int count, long draw, ISet<string>? places)
    {
        // First, so that the switch itself has no mutants.
        var sources = new Sources(directory);
        File.WriteAllText(Path.Combine(directory, "src/RaftKv/MutantSwitch.cs"), $$"""
            namespace RaftKv;

            public static class MutantSwitch
            {
                public static readonly int[] Visits = new int[200_000];
                public static readonly int[] Differences = new int[200_000];
                public static int Active = int.Parse(
                    Environment.GetEnvironmentVariable("{{TestJudge.Variable}}") ?? "0");
                public static bool Compares;
                private static bool _isComparing;

                public static bool Is(int mutant, Func<bool>? differs = null)
                {
                    if (_isComparing)
                        return false;
                    Visits[mutant]++;
                    if (Compares && Differences[mutant] < 10 && (differs is null || Holds(differs)))
                        Differences[mutant]++;
                    return Active == mutant;
                }

                public static bool Differ<T>(T right, T mutated) => !EqualityComparer<T>.Default.Equals(right, mutated);

                private static bool Holds(Func<bool> differs)
                {
                    _isComparing = true;
                    try
                    {
                        return differs();
                    }
                    catch (Exception)
                    {
                        return true;
                    }
                    finally
                    {
                        _isComparing = false;
                    }
                }
            }

            """);
        var all = Mutate(sources).FindAll(mutant => places?.Contains(mutant.Place) ?? true);
        var drawn = Mutant.Draw(all, count, draw);
        _planted.UnionWith(drawn.Select(mutant => mutant.Id));
        _compared.UnionWith(_planted);
        Mutate(sources);
        foreach (var project in Sources.Projects)
        {
            while (LeaveOutErrors(Compile($"src/{project}")))
                Mutate(sources);
        }

        Population = all.Count;
        Mutants = [.. drawn.Where(mutant => _planted.Contains(mutant.Id))];
    }

    /// <summary>Writes the planted mutants into the files.</summary>
    /// <returns>All mutants, planted or not.</returns>
    private List<Mutant> Mutate(Sources sources)
    {
        var mutants = new List<Mutant>();
        foreach (var model in sources.Files)
        {
            var file = model.SyntaxTree.FilePath;
            var name = Path.GetRelativePath(directory, file);
            var mutator = new Mutator(name, model, mutants.Count + 1, _planted.Contains)
            {
                IsCompared = _compared.Contains,
            };
            var code = mutator.Visit(model.SyntaxTree.GetRoot())!.ToFullString();
            // A project whose files are untouched is not compiled again.
            if (code != File.ReadAllText(file))
                File.WriteAllText(file, code);
            mutants.AddRange(mutator.Mutants);
        }

        return mutants;
    }

    /// <summary>Finds the mutants that do not compile.</summary>
    /// <returns>Whether there are any.</returns>
    private bool LeaveOutErrors(string output)
    {
        var errors = CompilerError().Matches(output).DistinctBy(error => error.Value).ToArray();
        if (errors.Length == 0 && output.Contains(": error", StringComparison.Ordinal))
            throw new InvalidOperationException(output);
        var suspects = new HashSet<int>();
        foreach (var error in errors)
        {
            var tree = CSharpSyntaxTree.ParseText(File.ReadAllText(error.Groups[1].Value));
            var position = tree.GetText().Lines[Number(error, 2) - 1].Start + Number(error, 3) - 1;
            var place = tree.GetRoot().FindToken(position).Parent!;
            // Usually the error is in the mutant. If not, one of the others in this method has caused it.
            int[] mutants = place.AncestorsAndSelf().Select(IdOf).FirstOrDefault(id => id is not null) is { } own
                ? [own]
                : [.. place.FirstAncestorOrSelf<MemberDeclarationSyntax>()!.DescendantNodes()
                    .Select(IdOf).OfType<int>()];
            suspects.UnionWith(mutants);
        }

        if (suspects.Count == 0 && errors.Length > 0)
            throw new InvalidOperationException($"No mutant causes this error: {errors[0].Value}");
        foreach (var suspect in suspects)
        {
            if (!_compared.Remove(suspect))
                _planted.Remove(suspect);
        }

        return errors.Length > 0;
    }

    /// <summary>The mutant that a node switches on or off.</summary>
    private static int? IdOf(SyntaxNode node) => node switch
    {
        ConditionalExpressionSyntax choice => IdIn(choice.Condition),
        IfStatementSyntax choice => IdIn(choice.Condition),
        _ => null,
    };

    private static int? IdIn(ExpressionSyntax condition) =>
        SwitchCall().Match($"{condition}") is { Success: true } call ? Number(call, 1) : null;

    private static int Number(Match match, int group) =>
        int.Parse(match.Groups[group].ValueSpan, CultureInfo.InvariantCulture);

    private static string Run(string program, string[] arguments) =>
        Process.RunAndCaptureText(program, arguments).StandardOutput;

    [GeneratedRegex(@"^\s*(\S+\.cs)\((\d+),(\d+)\): error .*$", RegexOptions.Multiline)]
    private static partial Regex CompilerError();

    [GeneratedRegex(@"^!?global::RaftKv\.MutantSwitch\.Is\((\d+)[,)]")]
    private static partial Regex SwitchCall();
}
