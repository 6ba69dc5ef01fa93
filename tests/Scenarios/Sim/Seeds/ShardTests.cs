using RaftKv.Sim.Commands;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>A sweep can be divided among machines. The parts add up to the same result.</summary>
public sealed class ShardTests : IDisposable
{
    private const string Seeds = "3..6";

    private readonly string _directory = Directory.CreateTempSubdirectory("raftkv-shards").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Shards_add_up_to_the_whole_sweep()
    {
        var whole = Result("sweep", "--seeds", Seeds, "--json");
        var files = Enumerable.Range(0, 3).Select(Run).ToArray();

        var merged = Result(["merge", "--json", .. files]);

        Assert.Equal(
            whole with { CpuSeconds = 0, WallSeconds = 0, Findings = [] },
            merged with
            {
                CpuSeconds = 0,
                WallSeconds = 0,
                Findings = [],
                MissingShards = whole.MissingShards,
                Situations = whole.Situations,
                Faults = whole.Faults,
            });
        Assert.Equal(whole.Faults, merged.Faults);
        Assert.Equal(whole.Situations, merged.Situations);
        Assert.Equal(4, merged.Seeds);
        Assert.Equal(whole.Findings, merged.Findings);
    }

    [Fact]
    public void A_sweep_with_a_missing_shard_is_undecided()
    {
        var files = new[] { Run(0), Run(2) };

        var merged = Result(["merge", "--json", .. files]);

        Assert.Equal((3L, 1UL), (merged.Seeds, merged.Unrun));
        Assert.NotEqual(RaftKv.Sim.SeedVerdict.Passed, merged.Verdict);
        using var output = new StringWriter();
        SimCommandLine.Run(["merge", .. files], output, TextWriter.Null);
        Assert.Contains("there is no result of shard 1/3", output.ToString(), StringComparison.Ordinal);
        using var error = new StringWriter();
        Assert.Equal(
            ExitCode.WrongUsage, SimCommandLine.Run(["merge", files[0], files[0]], TextWriter.Null, error));
        Assert.Equal("Cannot merge: shard 0/3 occurs 2 times.", error.ToString().TrimEnd());
    }

    [Fact]
    public void A_shard_without_a_seed_does_not_pass()
    {
        using var output = new StringWriter();
        Assert.Equal(
            ExitCode.Undecided, SimCommandLine.Run(["sweep", "--seeds", "1..1", "--shard", "2/4"], output, output));
        Assert.Contains("UNDECIDED: no seed has run.", output.ToString(), StringComparison.Ordinal);
    }

    private string Run(int shard)
    {
        var file = Path.Combine(_directory, $"{shard}.txt");
        using var output = new StreamWriter(file);
        SimCommandLine.Run(["sweep", "--seeds", Seeds, "--shard", $"{shard}/3", "--json"], output, TextWriter.Null);
        return file;
    }

    private static SweepResult Result(params string[] arguments)
    {
        using var output = new StringWriter();
        SimCommandLine.Run(arguments, output, TextWriter.Null);
        return SweepResult.In(output.ToString().Split('\n')).Single();
    }
}
