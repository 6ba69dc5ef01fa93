using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>A sweep starts itself again with other settings of the runtime.</summary>
public sealed class SweepRuntimeTests
{
    private const string Restarted = "DOTNET_TieredPGO_InstrumentOnlyHotCode=0";

    [LinuxFact]
    public async Task A_variable_of_the_user_keeps_its_value() =>
        Assert.Equal(["DOTNET_GCgen0size=400000"], await YoungestSizeWithAsync("DOTNET_GCgen0size", "400000"));

    [LinuxFact]
    public async Task Only_a_large_heap_gets_a_large_youngest_generation()
    {
        Assert.Single(await YoungestSizeWithAsync("DOTNET_GCHeapHardLimit", $"{2L << 30:x}"));
        Assert.Empty(await YoungestSizeWithAsync("DOTNET_GCHeapHardLimit", $"{384 << 20:x}"));
    }

    [LinuxFact]
    public async Task A_replay_postpones_optimizing()
    {
        using var replay = new ChildProcess(["dotnet", Repository.ProgramOf("RaftKv.Sim"), "replay", "2"]);
        await Eventually.HoldsAsync("the replay has started again", () =>
            File.ReadAllText($"/proc/{replay.Id}/environ").Split('\0').Contains("DOTNET_TC_CallCountingDelayMs=64"));
        await Eventually.HoldsAsync("the replay ends", () => replay.HasExited);

        Assert.Equal(0, replay.ExitCode);
    }

    [LinuxFact]
    public async Task A_few_runs_gather_no_profile()
    {
        using var runs = new ChildProcess(
            ["env", "-u", "DOTNET_TieredPGO", "dotnet", Repository.ProgramOf("RaftKv.Sim"), "diverge", "2"]);
        await Eventually.HoldsAsync("the command has started again", () =>
            File.ReadAllText($"/proc/{runs.Id}/cmdline").Split('\0')[0].EndsWith("dotnet", StringComparison.Ordinal)
            && File.ReadAllText($"/proc/{runs.Id}/environ").Split('\0').Contains("DOTNET_TieredPGO=0"));
        await Eventually.HoldsAsync("the command ends", () => runs.HasExited);

        Assert.Equal(0, runs.ExitCode);
    }

    /// <summary>Also checks that the sweep passes, and leaves no socket of its first runtime behind.</summary>
    private static async Task<string[]> YoungestSizeWithAsync(string variable, string value)
    {
        using var temporary = new TemporaryDirectory();
        using var sweep = new ChildProcess(
            ["dotnet", Repository.ProgramOf("RaftKv.Sim"), "sweep", "--seeds", "2..2"],
            [new(variable, value), new("TMPDIR", temporary.Path)]);
        string[] variables = [];
        await Eventually.HoldsAsync("the sweep has started again", () =>
        {
            variables = File.ReadAllText($"/proc/{sweep.Id}/environ").Split('\0');
            return variables.Contains(Restarted);
        });
        await Eventually.HoldsAsync("the sweep ends", () => sweep.HasExited);

        Assert.Equal(0, sweep.ExitCode);
        Assert.Empty(Directory.GetFileSystemEntries(temporary.Path));
        return Array.FindAll(variables, each => each.StartsWith("DOTNET_GCgen0size=", StringComparison.Ordinal));
    }
}
