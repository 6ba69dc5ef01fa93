using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Sweep;

/// <summary>
/// The recorded trace hashes of 32 seeds. They must be the same on every machine; otherwise a run depends on more than
/// its seed. After an intended change, <c>RAFTKV_UPDATE_GOLDEN=1</c> records new hashes.
/// </summary>
public sealed class GoldenHashTests
{
    private const ulong Seeds = 32;

    [Fact]
    public void The_trace_hashes_have_not_changed()
    {
        var actual = new StringBuilder("seed\thash\n");
        for (var seed = 1UL; seed <= Seeds; seed++)
            actual.Append(CultureInfo.InvariantCulture, $"{seed}\t{HashOf(seed):x32}\n");

        var path = Path.Combine(Path.GetDirectoryName(ThisFile())!, "golden.tsv");
        if (Environment.GetEnvironmentVariable("RAFTKV_UPDATE_GOLDEN") == "1")
            File.WriteAllText(path, actual.ToString());
        Assert.Equal(File.ReadAllText(path), actual.ToString());
    }

    [Fact]
    public void The_same_seed_gives_the_same_hash_twice() =>
        Assert.Multiple(
            () => Assert.Equal(HashOf(40), HashOf(40)),
            () => Assert.NotEqual(HashOf(40), HashOf(41)));

    [Fact]
    public void The_watchdog_changes_no_run() =>
        Assert.Equal(HashOf(40), (Schedule.Of(40) with { IsWatched = false }).Run().TraceHash);

    private static UInt128 HashOf(ulong seed) => Simulation.Run(Schedule.Of(seed)).TraceHash;

    private static string ThisFile([CallerFilePath] string path = "") => path;
}
