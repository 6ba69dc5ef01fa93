using System.Text.RegularExpressions;
using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.Commands;
using RaftKv.Sim.Timelines;
using RaftKv.Sim.World;
using Samples;
using Xunit;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>A user's own scenario gets the simulator's faults and tools.</summary>
public sealed class ScenarioTests : IDisposable
{
    private const string Lost = "no confirmed order is lost";

    private readonly TemporaryDirectory _directory = new();
    private readonly ShopScenario _shop = new(flushesFirst: false);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_bug_of_the_sample_is_found_reduced_and_drawn()
    {
        var (schedule, page) = (_directory.File("small.json"), _directory.File("report.html"));

        var sweep = Run(_shop, ExitCode.Violation, "sweep", "--stop-after", "1", "--jobs", "1", "--reports", "0");
        var seed = Regex.Match(sweep, $@"^seed (\d+) failed: {Lost}: .*\n  .* replay \1$", RegexOptions.Multiline)
            .Groups[1].Value;
        Run(_shop, ExitCode.Violation, "minimize", seed, "-o", schedule);
        var replay = Run(_shop, ExitCode.Violation, "replay", schedule, "--trace");
        Run(_shop, ExitCode.Violation, "report", schedule, "-o", page);

        var file = ScheduleFile.Read(schedule, _shop);
        Assert.Contains($"trace hash {file.TraceHash}", replay, StringComparison.Ordinal);
        Assert.Collection(
            file.Incidents!,
            order => Assert.Equal("customer: order", order.What),
            fault => Assert.Contains("shop: the power failed; not flushed: ", fault.What, StringComparison.Ordinal));
        var html = File.ReadAllText(page);
        Assert.All(
            [Lost, "Recovering", "\"confirmed\"", "the power failed"],
            text => Assert.Contains(text, html, StringComparison.Ordinal));
        Assert.DoesNotMatch(@"(?i)raft(?!kv)|election|\bterm\b|vote", sweep + replay + File.ReadAllText(schedule));
    }

    [Fact]
    public void The_repaired_sample_passes_under_all_faults()
    {
        var repaired = new ShopScenario(flushesFirst: true);

        var results = Enumerable.Range(1, 40).Select(seed => repaired.ScheduleOf((ulong)seed).Run(TextWriter.Null))
            .ToArray();

        Assert.All(results, result => Assert.Null(result.Violation));
        var kinds = results.SelectMany(result => result.Trace).Select(line => line.Kind).ToHashSet();
        Assert.Superset(
            new HashSet<TraceKind>
            {
                TraceKind.Crash, TraceKind.Pause, TraceKind.Partition, TraceKind.Clock, TraceKind.Exit,
            },
            kinds);
    }

    [Fact]
    public void An_outage_holds_flushes_back_until_the_power_fails()
    {
        var world = new SimWorld(1);
        var node = world.AddNode("a", async platform => await (await platform.Disk.OpenAsync("f")).FlushAsync());
        node.DiskFaults.FlushesHangUntilTicks = TimeSpan.TicksPerSecond;

        node.Start();
        world.RunToEnd();

        Assert.Equal(TimeSpan.FromSeconds(1), world.Now);
    }

    [Fact]
    public void Describing_a_node_does_not_change_the_run()
    {
        var traced = _shop.ScheduleOf(1).Run(TextWriter.Null);

        Assert.Equal(_shop.ScheduleOf(1).Run().TraceHash, traced.TraceHash);
        Assert.Equal(["shop", "customer"], Timeline.Of(traced).Lanes);
        Assert.Equal(["Recovering", "Open"], Timeline.Of(traced).States.Take(2).Select(state => state.Role));
    }

    [Fact]
    public void The_picture_keeps_each_state_of_a_log_that_grows_in_place()
    {
        var result = new Toy((run, _) =>
        {
            var log = new List<NodeLogEntry>();
            var node = run.World.AddNode("a", _ => { });
            run.Describe(node, () => new NodeState("Primary", 3) { Log = log });
            node.Start();
            node.Post(() => log.Add(new(1, 3, "x")));
            node.Post(() => { });
            node.Post(() => log.Add(new(2, 3, "y")));
            run.World.RunToEnd();
        }).ScheduleOf(1).Run(TextWriter.Null);

        Assert.Equal([0, 1, 2], Timeline.Of(result).States.Select(state => state.Log.Count));
        Assert.Equal("Primary in term 3", Assert.Single(result.Trace, line => line.Kind == TraceKind.State).Text);
    }

    [Fact]
    public void Own_settings_are_simplified_and_stored()
    {
        var toy = new Toy((run, settings) =>
        {
            if (settings.Clients >= 4)
                run.Fail("few clients", $"{settings.Clients}");
        });

        Run(toy, ExitCode.Violation, "minimize", "1", "-o", _directory.File("toy.json"));

        Assert.Equal(4, ((ToySettings)ScheduleFile.Read(_directory.File("toy.json"), toy).Schedule.Settings).Clients);
        Assert.Contains(
            "is a schedule of the scenario 'Toy', but this program runs 'ShopScenario'",
            Run(_shop, ExitCode.WrongUsage, "replay", _directory.File("toy.json")), StringComparison.Ordinal);
    }

    [Fact]
    public void An_exception_of_the_scenario_fails_the_seed_and_shows_its_stack()
    {
        var output = Run(new Toy((_, _) => throw new FormatException("wrong")), ExitCode.Violation, "replay", "1");

        Assert.Contains("seed 1 failed: no unhandled exception: wrong", output, StringComparison.Ordinal);
        Assert.Contains(nameof(ScenarioTests), output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_message_of_an_exception_cannot_control_the_terminal()
    {
        var toy = new Toy((_, _) => throw new FormatException("'\0\e[2J'"));

        var output = Run(toy, ExitCode.Violation, "replay", "1");

        Assert.Contains(@"no unhandled exception: '\u0000\u001b[2J'", output, StringComparison.Ordinal);
        Assert.DoesNotContain(output, letter => letter is '\0' or '\e');
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_server_starts_again_after_an_injected_disk_error_but_not_after_one_with_the_same_text(bool isInjected)
    {
        var starts = 0;
        var result = new Toy((run, _) =>
        {
            var server = run.World.AddNode("a", Boot);
            server.DiskFaults.NextNameOperationFails = isInjected;
            run.RunWithFaults(server);
        }).ScheduleOf(1).Run();

        Assert.Equal(isInjected ? (2, null) : (1, "no unhandled exception"), (starts, result.Property));

        async void Boot(NodePlatform platform)
        {
            starts++;
            await platform.Disk.ListAsync();
            if (!isInjected)
                throw new IOException("Cannot list: the disk has an error (injected).");
        }
    }

    [Theory]
    [InlineData("\"faults\": {", "\"faults\": null, \"x\": {")]
    [InlineData("\"clients\"", "\"clinets\"")]
    [InlineData("\"clients\"", "\"clients\": 1, \"clients\"")]
    [InlineData("\"drop\": \"0/1\"", "\"drop\": 0")]
    [InlineData("\"drop\": \"0/1\"", "\"drop\": null")]
    [InlineData("\"incidents\": null", "\"incidents\": [null]")]
    [InlineData("schedule-2", "schedule-1")]
    public void A_damaged_schedule_is_refused(string text, string damage)
    {
        var (toy, path) = (new Toy((_, _) => { }), _directory.File("toy.json"));
        ScheduleFile.Of(toy.ScheduleOf(1), toy.ScheduleOf(1).Run(), []).Write(path);
        File.WriteAllText(path, File.ReadAllText(path).Replace(text, damage, StringComparison.Ordinal));

        Assert.Contains(
            "is not a schedule of this version", Run(toy, ExitCode.WrongUsage, "replay", path),
            StringComparison.Ordinal);
    }

    private static string Run(Scenario scenario, int exitCode, params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        Assert.True(exitCode == scenario.RunCommandLine(arguments, output, output), $"{output}");
        return $"{output}";
    }

    private sealed record ToySettings(int Clients) : ScenarioSettings;

    private sealed class Toy(Action<ScenarioRun, ToySettings> play) : Scenario<ToySettings>
    {
        protected override IEnumerable<Func<ToySettings, ToySettings>> Simplifications =>
            [old => old with { Clients = Math.Max(1, old.Clients - 1) }];

        protected override ToySettings Draw(IDecisions choose) => new(Clients: 9) { Faults = new() };

        protected override void Run(ScenarioRun run, ToySettings settings) => play(run, settings);
    }
}
