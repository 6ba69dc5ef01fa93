using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftKv.Mutation;

/// <summary>A copy of the repository, built with all mutants that compile.</summary>
internal sealed partial class MutatedCopy(string directory)
{
    private static readonly string[] _folders = ["Consensus", "Storage"];

    private readonly HashSet<int> _invalid = [];

    public IReadOnlyList<Mutant> Mutants { get; private set; } = [];

    /// <summary>Starts this program, built together with the mutants and the tests.</summary>
    public Process Start(params string[] arguments)
    {
        var folder = Path.Combine(directory, "tests/Scenarios/bin/Release/net10.0");
        // Both files must be the tests' own: their dependencies leave out what their frameworks have.
        return Process.Start(new ProcessStartInfo("dotnet",
        [
            "exec", "--depsfile", Path.Combine(folder, "RaftKv.Scenarios.deps.json"),
            "--runtimeconfig", Path.Combine(folder, "RaftKv.Scenarios.runtimeconfig.json"),
            Path.Combine(folder, "Mutation.dll"), .. arguments,
        ])
        {
            RedirectStandardOutput = true,
            // A mutant may allocate without end.
            Environment = { ["DOTNET_GCHeapHardLimit"] = "0x80000000" },
        })!;
    }

    /// <summary>Copies the last commit of a repository and builds it with mutants.</summary>
    public static MutatedCopy Build(string repository, string directory)
    {
        var copy = new MutatedCopy(directory);
        _ = Run("git", ["clone", "--quiet", "--shared", repository, directory]);
        if (!Directory.Exists(Path.Combine(directory, "src/RaftKv")))
            throw new InvalidOperationException($"{repository} is not the root of a clone of RaftKv.");
        copy.Mutate();
        while (copy.LeaveOutErrors(copy.Compile("src/RaftKv")))
            copy.Mutate();
        // The reference puts this program beside the tests, where it loads them and the mutated store.
        var (tests, tool) = (Path.Combine(directory, "tests/Scenarios"), Path.Combine(directory, "tools/Mutation"));
        _ = Run("dotnet", ["add", tests, "reference", tool]);
        copy.LeaveOutErrors(copy.Compile("tests/Scenarios"));
        return copy;
    }

    private string Compile(string project) => Run("dotnet",
    [
        "build", Path.Combine(directory, project), "-c", "Release", "-v", "quiet", "-clp:ErrorsOnly",
        "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-p:GenerateDocumentationFile=false",
    ]);

    private void Mutate()
    {
        File.WriteAllText(Path.Combine(directory, "src/RaftKv/MutantSwitch.cs"), """
            namespace RaftKv;

            internal static class MutantSwitch
            {
                public static readonly bool[] Reached = new bool[100_000];
                public static int Active;

                public static bool Is(int mutant)
                {
                    Reached[mutant] = true;
                    return Active == mutant;
                }
            }

            """);
        var mutants = new List<Mutant>();
        var nextId = 1;
        foreach (var file in _folders
            .SelectMany(folder => Directory.GetFiles(Path.Combine(directory, "src/RaftKv", folder), "*.cs"))
            .Order(StringComparer.Ordinal))
        {
            var original = Run("git", ["-C", directory, "show", $"HEAD:./{Path.GetRelativePath(directory, file)}"]);
            var mutator = new Mutator(Path.GetRelativePath(directory, file), nextId, _invalid);
            File.WriteAllText(file, mutator.Visit(CSharpSyntaxTree.ParseText(original).GetRoot())!.ToFullString());
            mutants.AddRange(mutator.Mutants);
            nextId = mutator.NextId;
        }

        Mutants = mutants;
    }

    /// <summary>Finds the mutants that do not compile.</summary>
    /// <returns>Whether there are any.</returns>
    private bool LeaveOutErrors(string output)
    {
        var errors = CompilerError().Matches(output).DistinctBy(error => error.Value).ToArray();
        if (errors.Length == 0 && output.Contains(": error", StringComparison.Ordinal))
            throw new InvalidOperationException(output);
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
            var added = mutants.Count(_invalid.Add);
            if (added == 0 && errors.Length == 1)
                throw new InvalidOperationException($"No mutant causes this error: {error.Value}");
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

    private static string Run(string program, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        return process.StandardOutput.ReadToEnd();
    }

    [GeneratedRegex(@"^\s*(\S+\.cs)\((\d+),(\d+)\): error .*$", RegexOptions.Multiline)]
    private static partial Regex CompilerError();

    [GeneratedRegex(@"^!?global::RaftKv\.MutantSwitch\.Is\((\d+)\)$")]
    private static partial Regex SwitchCall();
}
