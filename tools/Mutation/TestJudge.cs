using System.Diagnostics;

namespace RaftKv.Mutation;

/// <summary>Runs the unit tests of some folders with one mutant, in the programs of the test projects.</summary>
internal sealed class TestJudge
{
    /// <summary>The variable that names the active mutant of a process.</summary>
    public const string Variable = "MUTANT_OF_RAFTKV";

    private const int NoTestsRan = 8;

    /// <summary>A run that takes this many times as long as without a mutant does not end.</summary>
    private const int Slowdown = 5;

    private static readonly (string Project, string Name)[] _projects =
    [
        ("tests/Consensus", "RaftKv.Consensus.Tests"), ("tests/KeyValue", "RaftKv.KeyValue.Tests"),
        ("tests/Parts", "RaftKv.Parts"), ("tests/Scenarios", "RaftKv.Scenarios"),
    ];

    private readonly string _filter;
    private readonly List<(string Program, TimeSpan Deadline)> _programs = [];

    /// <summary>Builds the tests, and runs them without a mutant.</summary>
    /// <exception cref="InvalidOperationException">They fail, or there are none.</exception>
    public TestJudge(MutatedCopy copy, string[] folders)
    {
        string[] namespaces = [.. folders.SelectMany(NamespacesOf)];
        _filter = string.Join('|', namespaces);
        foreach (var (project, name) in _projects.Where(each => Array.Exists(namespaces, one => Has(each.Name, one))))
        {
            var program = copy.AddProgram(project, name);
            var began = Stopwatch.GetTimestamp();
            var exitCode = Run(program, mutant: 0, deadline: null).ExitStatus.ExitCode;
            if (exitCode == 0)
                _programs.Add((program, Stopwatch.GetElapsedTime(began) * Slowdown));
            else if (exitCode != NoTestsRan)
                throw new InvalidOperationException($"{project} fails without any mutant, so there is no score.");
        }

        if (_programs.Count == 0)
            throw new InvalidOperationException($"No tests are in the folders {string.Join(", ", folders)}.");

        static bool Has(string assembly, string space) => space.StartsWith(assembly, StringComparison.Ordinal);
    }

    /// <summary>Names the test that notices a mutant; <see langword="null"/> if all pass.</summary>
    public string? ProofAgainst(Mutant mutant)
    {
        foreach (var (program, deadline) in _programs)
        {
            var name = Path.GetFileNameWithoutExtension(program);
            try
            {
                if (Run(program, mutant.Id, deadline) is { ExitStatus.ExitCode: not 0, StandardOutput: var output })
                    return output.Split('\n', StringSplitOptions.TrimEntries).FirstOrDefault(
                        line => line.StartsWith("failed ", StringComparison.Ordinal), $"{name}: crashes");
            }
            catch (TimeoutException)
            {
                return $"{name}: does not end";
            }
        }

        return null;
    }

    private static string[] NamespacesOf(string folder) =>
        [$"RaftKv.Scenarios.{folder}.", $"RaftKv.Parts.{folder}.", $"RaftKv.{folder}.Tests."];

    private ProcessTextOutput Run(string program, int mutant, TimeSpan? deadline)
    {
        var start = MutatedCopy.StartInfoOf([program, "--filter", _filter, "--stop-on-fail", "on"]);
        start.Environment[Variable] = $"{mutant}";
        return Process.RunAndCaptureText(start, deadline);
    }
}
