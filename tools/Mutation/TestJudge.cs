using System.Globalization;
using System.Reflection;

namespace RaftKv.Mutation;

/// <summary>Runs unit tests with one mutant after another. Each mutant gets only tests that reach its place.</summary>
internal static class TestJudge
{
    private static readonly string[] _assemblies =
        ["RaftKv.Scenarios", "RaftKv.Parts", "RaftKv.Consensus.Tests", "RaftKv.KeyValue.Tests"];

    /// <summary>How long the tests of one mutant take at most if it changes nothing.</summary>
    private static readonly TimeSpan _testTimeMost = TimeSpan.FromSeconds(10);

    /// <summary>No test of these takes half of this CPU time.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(20);

    /// <summary>Writes a line for each test that passes: name, time in ms, and the mutants that it reaches.</summary>
    public static int Reach(string file, string[] folders)
    {
        var tests = Load(folders);
        Console.SetOut(TextWriter.Null);
        using var writer = new StreamWriter(file);
        foreach (var test in tests.Cases)
        {
            Array.Clear(Judge.Visits);
            var (passed, time) = tests.Run(test);
            if (passed)
                writer.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{test.DisplayName}\t{time.TotalMilliseconds:F1}\t{string.Join(' ', Judge.ReachedIds)}"));
        }

        return 0;
    }

    /// <summary>Prints a line for each mutant: the test that failed, or that it survives.</summary>
    public static int Run(string file, string[] folders, IEnumerable<int> mutants)
    {
        var tests = Load(folders);
        var cases = tests.Cases.ToDictionary(test => test.DisplayName);
        var reached = File.ReadLines(file).Select(line => line.Split('\t'))
            .Select(parts => (Test: cases[parts[0]], Time: double.Parse(parts[1], CultureInfo.InvariantCulture),
                Mutants: parts[2].Split(' ').ToHashSet()))
            .OrderBy(test => test.Time).ToArray();
        // Tests may print something, too.
        var output = Console.Out;
        Console.SetOut(TextWriter.Null);
        foreach (var mutant in mutants)
        {
            Judge.Active = mutant;
            var id = mutant.ToString(CultureInfo.InvariantCulture);
            var (left, failed) = (_testTimeMost.TotalMilliseconds, Judge.Survives);
            foreach (var (test, time, _) in reached.Where(test => test.Mutants.Contains(id)))
            {
                if ((left -= time) < 0)
                    break;
                using var watch = new Judge.Watch(
                    _patience, () => output.WriteLine($"{test.DisplayName}: does not end"));
                if (tests.Run(test).Passed)
                    continue;
                failed = test.DisplayName;
                break;
            }

            output.WriteLine(failed);
        }

        return 0;
    }

    private static UnitTests Load(string[] folders) => new(
        [.. _assemblies.Select(Assembly.Load)], [.. folders.SelectMany(NamespacesOf)]);

    private static string[] NamespacesOf(string folder) =>
        [$"RaftKv.Scenarios.{folder}.", $"RaftKv.Parts.{folder}.", $"RaftKv.{folder}.Tests."];
}
