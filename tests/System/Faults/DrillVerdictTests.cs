using RaftKv.Torture.Drills;
using Xunit;

namespace RaftKv.SystemTests.Faults;

/// <summary>Tests how the drills judge their counts. A negative count stands for a run without a verdict.</summary>
public sealed class DrillVerdictTests
{
    private static readonly Drill _drill = DrillTable.All[0];
    private static readonly Count _lost = new("short lock", Harm.Lost);

    [Theory]
    [InlineData("0", "0", "passed")]
    [InlineData("1", "2", "passed")]
    [InlineData("1 1 0", "0 0 0", "passed")]
    [InlineData("1 2 1", "0 1 0", "FAILED")]
    [InlineData("1 -1 1 1 1", "0 0 -1 0 0", "FAILED")]
    [InlineData("-1 0", "0 0", "passed")]
    [InlineData("1 -1 -1 -1 1", "0 0 0 0 0", "no verdict beside etcd")]
    [InlineData("0 0 0 0 0", "-1 -1 -1 -1 -1", "no verdict beside etcd")]
    public async Task A_count_fails_if_it_is_worse_in_three_runs_of_three(string own, string control, string verdict)
    {
        var comparison = await CompareAsync(_lost, own, control, []);

        Assert.Equal(verdict, ComparisonTable.VerdictOn(comparison));
        Assert.Equal(own.Split(' ').Length, comparison.OutcomesOf(comparison.Contestants[0]).Count);
    }

    [Theory]
    [InlineData("0?", "0", "passed")]
    [InlineData("1? 1? 1? 1? 1?", "0 0 0 0 0", "no verdict beside etcd")]
    [InlineData("1 1 1 1", "1? 0 0 0", "FAILED")]
    public async Task A_stall_neither_fails_this_build_nor_excuses_it(string own, string control, string verdict) =>
        Assert.Equal(verdict, ComparisonTable.VerdictOn(await CompareAsync(_lost, own, control, [])));

    [Fact]
    public async Task One_more_failed_call_is_within_the_margin()
    {
        var failed = new Count(_lost.Client, Harm.Failed);

        Assert.False((await CompareAsync(failed, "2", "1", [])).HasFailed);
        Assert.True((await CompareAsync(failed, "3 3 3", "1 1 1", [])).HasFailed);
    }

    [Fact]
    public async Task An_excused_count_shows_its_gain()
    {
        var comparison = await CompareAsync(_lost, "1", "0", new() { [(_drill.Name, _lost)] = "a gain" });

        Assert.Equal("passed", ComparisonTable.VerdictOn(comparison));
        Assert.Contains(
            "| start-follower | short lock: lost | 1   | 0    | excused: a gain |",
            ComparisonTable.Lines([comparison]));
    }

    [Fact]
    public void The_committed_tables_name_only_drills_that_exist()
    {
        Assert.Empty(DrillFiles.Excused.Keys.Select(row => row.Drill).Except(DrillTable.All.Select(each => each.Name)));
        var steady = DrillTable.All.Where(drill => drill.IsSteady).Select(drill => drill.Name);
        Assert.Empty(DrillFiles.Expected.Keys.Select(row => row.Drill).Except(steady));
    }

    private static async Task<Comparison> CompareAsync(
        Count count, string own, string control, Dictionary<(string, Count), string> excuses)
    {
        var comparison = new Comparison(_drill, [Scripted("own", own), Scripted("etcd", control)], excuses);
        await comparison.RunAsync();
        return comparison;

        Contestant Scripted(string name, string runs) =>
            new(name, (_, run) => Task.FromResult(OutcomeOf(runs.Split(' ')[run - 1])));

        Outcome OutcomeOf(string figure) => int.Parse(figure.TrimEnd('?'), provider: null) is >= 0 and var number
            ? new Outcome(null, new Dictionary<Count, int> { [count] = number }, new Dictionary<string, TimeSpan>())
            {
                Stall = figure.EndsWith('?') ? "a flush has taken long" : null,
            }
            : Outcome.Without("a client does not begin");
    }
}
