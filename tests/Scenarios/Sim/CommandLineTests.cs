using System.Text.Json;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;
using SeedSweep = RaftKv.Sim.Commands.Sweep;

namespace RaftKv.Scenarios.Sim;

public sealed class CommandLineTests
{
    [Theory]
    [InlineData("sweep --time-limit x", "--time-limit must be a number of seconds from 0.001 to 1000000, but is 'x'.")]
    [InlineData("sweep --time-limit 0", "--time-limit")]
    [InlineData("sweep --time-limit NaN", "--time-limit")]
    [InlineData("sweep --jobs x", "--jobs must be a whole number from 1 to 256, but is 'x'.")]
    [InlineData("sweep --jobs 0", "--jobs")]
    [InlineData("sweep --seeds 2..1", "--seeds: '2..1'")]
    [InlineData("sweep --seeds @no-such-file", "--seeds: '@no-such-file'")]
    [InlineData("sweep --shard 4/4", "--shard: '4/4' is not of the form I/N")]
    [InlineData("merge no-such-file", "Cannot merge: ")]
    [InlineData("replay", "SEED")]
    [InlineData("replay abc", "'abc' is neither a seed nor a readable schedule")]
    [InlineData("timeline 7 -o no-such-folder/run.html", "Cannot use a file: ")]
    [InlineData("steer --unreached no-such-folder/list.txt", "Cannot use a file: ")]
    [InlineData("steer --unreached ", "Cannot use a file: ")]
    [InlineData("explore --steps 0", "--steps must be a whole number from 1 to")]
    [InlineData("explore --depth 9", "--depth")]
    [InlineData("bench --rounds 1", "--rounds")]
    [InlineData("swep", "swep")]
    public void Wrong_usage_is_explained_in_one_line_and_exits_with_2(string arguments, string named)
    {
        using var error = new StringWriter();
        Assert.Equal(ExitCode.WrongUsage, SimCommandLine.Run(arguments.Split(' '), TextWriter.Null, error));
        Assert.Contains(named, error.ToString(), StringComparison.Ordinal);
        Assert.InRange(error.ToString().Split('\n').Length, 2, 5);
    }

    [Theory]
    [InlineData("sweep")]
    [InlineData("coverage")]
    public void A_focus_that_leaves_no_seed_does_not_pass(string command)
    {
        using var error = new StringWriter();
        var focus = ClusterScenario.Instance.Focuses.First(each => !ClusterScenario.Instance.HasFocus(1, each));
        string[] arguments = [command, "--seeds", "1..1", "--focus", focus];
        Assert.Equal(ExitCode.WrongUsage, SimCommandLine.Run(arguments, TextWriter.Null, error));
        Assert.Contains($"no seed of 1..1 has the focus '{focus}'", $"{error}", StringComparison.Ordinal);
    }

    [Fact]
    public void Minimize_says_that_the_trace_lacks_the_text_of_until()
    {
        using var output = new StringWriter();
        string[] arguments = ["minimize", "1", "--until", "no such text"];
        Assert.Equal(ExitCode.Good, SimCommandLine.Run(arguments, output, TextWriter.Null));
        Assert.Contains("no line of its trace contains 'no such text'", $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public void An_incomplete_sweep_is_reported_in_text_and_JSON()
    {
        using var output = new StringWriter();
        var arguments = "sweep --seeds 1..1000000 --jobs 1 --time-limit 0.001 --json".Split(' ');
        Assert.Equal(ExitCode.Undecided, SimCommandLine.Run(arguments, output, TextWriter.Null));
        Assert.Contains("did not run within the time limit", output.ToString(), StringComparison.Ordinal);
        var json = JsonElement.Parse(output.ToString().TrimEnd().Split('\n')[^1]);
        Assert.Equal("undecided", json.GetProperty("verdict").GetString());
        Assert.Equal(1_000_000, json.GetProperty("seeds").GetInt32() + json.GetProperty("unrun").GetInt32());
    }

    [Fact]
    public void A_report_that_cannot_be_written_does_not_hide_the_verdict()
    {
        using var output = new StringWriter();
        var empty = new SeedSweep(Clusters.Runner, new SeedRange(1, 1), 1, TimeSpan.MaxValue).Result;
        var failed = empty with { Seeds = 1, Failed = 1 };

        var exitCode = SweepReport.Print(
            failed, json: false, output, _ => "", () => throw new IOException("The disk is full."));

        Assert.Equal(ExitCode.Violation, exitCode);
        Assert.Matches(@"(?s)The disk is full\..*\nFAILED: ", $"{output}");
    }

    [Fact]
    public void The_speed_of_slow_seeds_is_not_rounded_to_zero()
    {
        var empty = new SeedSweep(Clusters.Runner, new SeedRange(1, 1), 1, TimeSpan.MaxValue).Result;
        var lines = SweepFigures.Of(empty with { Seeds = 5, CpuSeconds = 42 }, SituationDetail.Number);
        Assert.EndsWith("0.12 seeds per CPU-second", lines.Last(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_sweep_that_is_interrupted_finishes_its_seeds_and_reports_them()
    {
        var sweep = new SeedSweep(Clusters.Runner, new SeedRange(1, 1_000_000), 1, TimeSpan.MaxValue);
        sweep.Run(progress => progress.Stop());
        Assert.True(sweep.Result.IsInterrupted);
        Assert.Equal(SeedVerdict.Undecided, sweep.Result.Verdict);
        Assert.StartsWith(
            "UNDECIDED: interrupted; ", SweepReport.Verdict(sweep.Result), StringComparison.Ordinal);
        Assert.Equal(1_000_000UL, (ulong)sweep.Finished + sweep.Unrun);
    }

    [Theory]
    [InlineData("7..7", "PASSED: 1 seed, no property violated.", "Simulated Faults Reached Took")]
    [InlineData("8..9", "PASSED: 2 seeds, no property violated.", "Simulated Faults Waited Reached Took")]
    public void A_sweep_ends_with_its_figures_and_then_its_verdict(string seeds, string beginning, string rows)
    {
        using var output = new StringWriter();
        Assert.Equal(ExitCode.Good, SimCommandLine.Run(["sweep", "--seeds", seeds], output, TextWriter.Null));
        var lines = $"{output}".TrimEnd().Split(Environment.NewLine);
        Assert.Matches($@"^{beginning} Digest [0-9a-f]{{32}}\.$", lines[^1]);
        var labels = lines.SkipLast(1).Select(line => line.Split(' ')[0]).Where(label => label.Length > 0);
        Assert.Equal(rows.Split(' '), labels);
        Assert.All(lines.SkipLast(1), line => Assert.InRange(line.Length, 1, 80));
    }

    [Fact]
    public void A_sweep_counts_its_rare_situations_and_lists_them_on_request()
    {
        var (summary, listed) = (Sweep(), Sweep("--situations", "--json"));

        var situations = JsonElement.Parse(listed[^1]).GetProperty("situations").EnumerateObject()
            .Select(each => (Name: SweepReport.NameOf(each.Name), Seeds: each.Value.GetInt32())).ToList();
        var reached = $"Reached     {situations.Count(each => each.Seeds > 0)} of {situations.Count} rare situations";
        Assert.Equal($"{reached} (sweep --situations lists them)", summary[^3]);
        Assert.All(situations, each => Assert.Contains($"{each.Seeds,10}  {each.Name}", listed));

        static string[] Sweep(params string[] flags)
        {
            using var output = new StringWriter();
            SimCommandLine.Run(["sweep", "--seeds", "7..8", .. flags], output, TextWriter.Null);
            return $"{output}".TrimEnd().Split(Environment.NewLine);
        }
    }

    [Fact]
    public void The_figures_name_the_faults_that_have_struck()
    {
        var world = new SimWorld(1);
        var node = world.AddNode("n1", _ => { });
        var other = world.AddNode("n2", _ => { });
        node.Start();
        node.Crash(isPowerLoss: true);
        node.Crash(isPowerLoss: true);
        node.Start();
        node.Crash(isPowerLoss: false);
        node.Start();
        node.Exit();
        node.Time.SetRate(1, 1);
        world.Partition([node], [other]);
        world.Heal();
        world.Partition([node], [other]);
        var empty = new SeedSweep(Clusters.Runner, new SeedRange(1, 1), 1, TimeSpan.MaxValue).Result;

        var lines = SweepFigures.Of(empty with { Faults = world.Scheduler.Faults.ByName() }, SituationDetail.Number);

        Assert.Contains("Faults      1 crash, 1 power loss, 2 partitions", lines);
    }

    [Theory]
    [InlineData(1, "seed", "1 seed")]
    [InlineData(0, "seed", "0 seeds")]
    [InlineData(2, "history", "2 histories")]
    public void Messages_use_the_right_plural(int number, string noun, string expected) =>
        Assert.Equal(expected, SweepReport.Count(number, noun));

    [Fact]
    public void A_trace_names_hosts_and_values_without_trailing_spaces()
    {
        using var trace = new StringWriter();
        // This configuration contains the lines that the test looks for.
        var schedule = Clusters.ScheduleOf(42, Benchmarks.Harsh, drawn => drawn with
        {
            Faults = drawn.Faults with { PartitionEvery = TimeSpan.FromSeconds(1) },
            Workload = drawn.Workload with { Keys = 3, Mix = new WorkloadMix { Gets = 40, Appends = 40 } },
            ClusterFaults = drawn.ClusterFaults with { MembershipEvery = TimeSpan.Zero },
        });
        Simulation.Run(schedule, trace);
        string[] lines = [.. schedule.Settings.Describe(), .. trace.ToString().Split(Environment.NewLine)];
        Assert.DoesNotContain(lines, line => line.EndsWith(' '));
        Assert.Contains(
            lines, line => line.EndsWith(
                "40 % gets, 40 % appends, 0 % deletes, 0 % swaps, 0 % scans, 0 % transactions, "
                + "0 % watches and reads of the past, 0 % locks, the rest puts",
                StringComparison.Ordinal));
        Assert.Contains(lines, line => Regex.IsMatch(line, @"  c\d +client +calls c\d\.\d+ append ""[\d.]+ "" to k\d"));
        Assert.Contains(lines, line => Regex.IsMatch(line, @"  c\d +client +done  c\d\.\d+ read ""[\d. ]+"" from k\d"));
        var partitions = lines.Where(line => line.Contains("nothing passes", StringComparison.Ordinal)).ToArray();
        Assert.NotEmpty(partitions);
        const string Hosts = @"[nc]\d+( [nc]\d+)*";
        Assert.All(partitions, line => Assert.Matches(
            $"partition +nothing passes (from {Hosts} to|between {Hosts} and) {Hosts}$", line));
    }
}
