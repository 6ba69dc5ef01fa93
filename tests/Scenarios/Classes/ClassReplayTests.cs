using System.Text.Json.Nodes;
using RaftKv.Classes;
using RaftKv.Extensions;
using RaftKv.KeyValue;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A simulated server writes a directory with its history, which a replay and <c>inspect</c> read.</summary>
public sealed class ClassReplayTests : IDisposable
{
    private const int Commands = 200;
    private const int Culprit = 77;
    private const int SnapshotEvery = 30;

    private readonly TemporaryDirectory _directory = new();
    private readonly List<Guid> _receipts = [];

    private string History => _directory.File(HistoryNames.Folder);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_first_command_after_which_a_condition_is_false_is_found()
    {
        Serve<Till>();
        var before = Content();
        using (var replay = new ClassReplay<Till>(_directory.Path))
        {
            var culprit = replay.RunUntilFalse(till => till.IsBalanced())!;
            Assert.Equal((Culprit, $"Pay({Culprit})", true), (culprit.Number, culprit.Call, culprit.IsCommitted));
            Assert.Equal($"\"{_receipts[Culprit - 1]}\"", culprit.Result);
            Assert.Null(replay.RunUntilFalse(_ => true));
            Assert.Equal(Commands, replay.Number);
            Assert.Empty(replay.Warnings);
        }

        using (var replay = new ClassReplay<Till>(_directory.Path, firstCommand: Culprit))
        {
            Assert.True(replay.State.IsBalanced());
            Assert.Equal(Culprit, replay.Step()!.Number);
            Assert.Throws<InvalidOperationException>(() => replay.RunUntilFalse(till => till.IsBalanced()));
        }

        Assert.Throws<ArgumentOutOfRangeException>(() => new ClassReplay<Till>(_directory.Path, Commands + 2));
        Assert.Equal(before, Content());
    }

    [Fact]
    public void Other_results_and_fields_are_reported()
    {
        Serve<Till>();
        using var replay = new ClassReplay<ChangedTill>(_directory.Path);
        var differing = Enumerable.Range(0, Commands + 1).Select(_ => replay.Step()!).Where(one => one.DiffersFromLog);
        Assert.Equal([Culprit], differing.Select(command => command.Number).ToArray());
        Assert.Null(replay.Step());
        Assert.StartsWith(
            $"The result differs from the logged one in command {Culprit}", replay.Warnings[0],
            StringComparison.Ordinal);
        Assert.Contains(replay.Warnings, warning => warning.Contains("the field _cash", StringComparison.Ordinal));
    }

    [Fact]
    public void A_segment_that_is_being_copied_into_the_history_makes_no_gap()
    {
        Serve<Till>();
        var newestKept = Directory.GetFiles(History, "*-wal-*").Max(StringComparer.Ordinal)!;
        File.Copy(newestKept, _directory.File(HistoryNames.Parse(Path.GetFileName(newestKept))!.Value.Name));

        using var replay = new ClassReplay<Till>(_directory.Path);
        var steps = Enumerable.Range(0, Commands + 1).Select(_ => replay.Step()?.Number);

        Assert.Equal(Enumerable.Sequence<long>(0, Commands, 1).Cast<long?>(), [.. steps]);
        Assert.Empty(replay.Warnings);
    }

    [Fact]
    public async Task A_gap_is_reported_and_no_command_after_it_is_blamed()
    {
        Serve<Till>();
        File.Delete(Directory.GetFiles(History, "*-wal-*").Single(
            path => File.ReadAllBytes(path).AsSpan().IndexOf("\u000277"u8) >= 0));
        using var replay = new ClassReplay<Till>(_directory.Path);
        var refusal = Assert.Throws<InvalidOperationException>(() => replay.RunUntilFalse(till => till.IsBalanced()));
        Assert.Contains("lacks the commands between them", refusal.Message, StringComparison.Ordinal);
        Assert.StartsWith("The history has a gap", Assert.Single(replay.Warnings), StringComparison.Ordinal);
        Assert.Null(replay.RunUntilFalse(_ => true));
        Assert.Equal(replay.Warnings, (await InspectAsync("--commands")).Errors.Trim().Split(Environment.NewLine));
    }

    [Fact]
    public void The_snapshots_in_a_gap_narrow_the_search()
    {
        Serve<Till>();
        var segments = Directory.GetFiles(History, "*-wal-*").Order(StringComparer.Ordinal).ToArray();
        foreach (var path in segments.Skip(1))
            File.WriteAllBytes(path, File.ReadAllBytes(path)[..100]);
        using var replay = new ClassReplay<Till>(_directory.Path);
        Assert.Throws<InvalidOperationException>(() => replay.RunUntilFalse(till => till.IsBalanced()));
        var after = replay.Number;
        Assert.InRange(after, Culprit, Culprit + SnapshotEvery);
        var refusal = Assert.Throws<ArgumentOutOfRangeException>(() => new ClassReplay<Till>(_directory.Path, after));
        Assert.Matches($@"after the commands \d+ and {after}\.", refusal.Message);
        Assert.Null(replay.RunUntilFalse(_ => true));
        Assert.Equal(Commands, replay.Number);
    }

    [Fact]
    public void Commands_that_the_code_no_longer_knows_are_not_called_missing()
    {
        Serve<Till>(upgrades: true);
        using var replay = new ClassReplay<CleanedTill>(_directory.Path);
        Assert.Null(replay.RunUntilFalse(_ => true));
        Assert.Equal($"The replay leaves out the commands 1 to {Commands}.", replay.Warnings[^1]);
        var refusal = Assert.Throws<ArgumentOutOfRangeException>(
            () => new ClassReplay<CleanedTill>(_directory.Path, 2));
        Assert.Contains("knows only the versions from 2 on", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inspect_says_why_it_has_no_command_to_print()
    {
        Serve<Till>();
        var backup = Directory.GetFiles(_directory.Path, "snapshot-*")[0];
        await RefusesAsync("is a file", backup, "--commands");
        await RefusesAsync($"ends at command {Commands}.", _directory.Path, "--commands", "--from", $"{Commands + 1}");

        static async Task RefusesAsync(string reason, params string[] arguments)
        {
            using var output = new StringWriter();
            Assert.NotEqual(ExitCode.Good, await NodeCommandLine.RunAsync(["inspect", .. arguments], output, output));
            Assert.Contains(reason, $"{output}", StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Inspect_lists_the_commands_and_marks_those_that_may_not_be_committed()
    {
        Serve<Till>();
        var lines = (await InspectAsync("--commands", "--json", "--from", $"{Culprit}")).Output
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!).ToArray();
        var numbers = Enumerable.Range(Culprit, Commands - Culprit + 1);
        Assert.Equal(numbers, lines.Select(line => (int)line["number"]!));
        Assert.Equal(numbers, lines.Select(line => (int)line["arguments"]![0]!));
        Assert.Equal([Commands], lines.Where(line => !(bool)line["committed"]!).Select(line => (int)line["number"]!));
        Assert.Matches(
            @"^ +200  \d{4}-\S+Z  Pay\(200\)  \(may not be committed\)\s*$",
            (await InspectAsync("--commands", "--from", "200")).Output);
    }

    [Fact]
    public async Task Inspect_prints_the_state_with_its_timers_and_shared_objects()
    {
        Serve<Till>();
        var printed = JsonNode.Parse((await InspectAsync("--state")).Output)!;
        var commands = (int)printed["commands"]!;
        Assert.Equal(commands * (commands + 1) / 2, (int)printed["state"]!["_booked"]!);
        Assert.Equal((int)printed["state"]!["_first"]!["$id"]!, (int)printed["state"]!["_same"]!["$at"]!);
        var timer = Assert.Single(printed["timers"]!.AsArray())!;
        Assert.Equal(("Close", "evening"), ((string)timer["method"]!, (string)timer["arguments"]![0]!));

        // A snapshot has the format of a backup.
        using var output = new StringWriter();
        var backup = Directory.GetFiles(_directory.Path, "snapshot-*").Max(StringComparer.Ordinal)!;
        var code = await NodeCommandLine.RunAsync(["inspect", backup, "--state"], output, TextWriter.Null);
        Assert.Equal(ExitCode.Good, code);
        Assert.True(JsonNode.DeepEquals(printed, JsonNode.Parse(output.ToString())));
    }

    [Fact]
    public async Task Inspect_prints_the_bytes_of_another_serializer()
    {
        Serve<TillWithSerializer>();
        Assert.Contains("Pay(0x323030)", (await InspectAsync("--commands")).Output, StringComparison.Ordinal);
        Assert.NotEmpty((string)JsonNode.Parse((await InspectAsync("--state")).Output)!["state"]!["$base64"]!);
    }

    private async Task<(string Output, string Errors)> InspectAsync(params string[] flags)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var code = await NodeCommandLine.RunAsync(["inspect", _directory.Path, .. flags], output, errors);
        Assert.True(code == ExitCode.Good, $"{errors}");
        // The program warns of the tests' own variables, such as RAFTKV_SEEDS.
        var lines = $"{errors}".Split(Environment.NewLine).SkipWhile(Variables.Warnings().Contains);
        return ($"{output}", string.Join(Environment.NewLine, lines));
    }

    private string[] Content() =>
    [
        .. Directory.GetFiles(_directory.Path, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(path => $"{path} {Convert.ToBase64String(File.ReadAllBytes(path))}"),
    ];

    /// <summary>Runs the commands on one server, and copies its files right after the last one.</summary>
    private void Serve<T>(bool upgrades = false)
        where T : Till => Rig.Run(async rig =>
    {
        var files = new DataFiles(((SimStorage)rig.Host.Storage).Volume, "n1");
        var folder = new SimHistoryFolder(files, fails: () => false);
        var cluster = new LabCluster(rig, 1)
        {
            Configure = options => options with
            {
                Replica = options.Replica with { SnapshotEveryEntries = SnapshotEvery, TrailingEntries = 1 },
                Storage = options.Storage with { History = new HistoryOptions(folder, long.MaxValue) },
                KeyValue = new KvOptions { Class = ReplicatedClass.ForServer(typeof(T)) },
            },
        };
        await cluster.StartAsync();
        var till = new ReplicatedClient<T>(cluster.NewClerk());
        foreach (var amount in Enumerable.Range(1, Commands))
        {
            await rig.SleepAsync(TimeSpan.FromSeconds(1));
            _receipts.Add(await till.CallAsync(t => t.Pay(amount)));
        }

        if (upgrades)
        {
            var configure = cluster.Configure;
            var next = new KvOptions { Class = ReplicatedClass.ForServer(typeof(NextTill)) };
            cluster.Configure = options => configure(options) with { KeyValue = next };
            await cluster.StopAsync(1);
            await cluster.StartAsync();
            await rig.SleepAsync(LabCluster.ElectionTimeout);
        }

        foreach (var name in files.DataNames)
            File.WriteAllBytes(_directory.File(name), files.Read(name));
        Directory.CreateDirectory(History);
        foreach (var (name, bytes) in folder.Files)
            File.WriteAllBytes(Path.Combine(History, name), bytes);
    });

    [ClassVersion(1)]
    private class Till
    {
        private readonly List<int> _first = [];
        private List<int>? _same;
        private long _booked;
        private long _cash;

        public Guid Pay(int amount)
        {
            if (_same is null)
                Replicated.CallAt(DateTimeOffset.MaxValue, () => Close("evening"));
            _same = _first;
            _booked += amount;
            _cash += Loses(amount) ? 0 : amount;
            return Loses(amount) == (amount == Culprit) ? Replicated.NewGuid() : Guid.Empty;
        }

        [Timer]
        public void Close(string reason) => _cash = reason.Length;

        [Query]
        public bool IsBalanced() => _booked == _cash;

        protected virtual bool Loses(int amount) => amount == Culprit;
    }

    private sealed class ChangedTill : Till
    {
        protected override bool Loses(int amount) => false;
    }

    [ClassVersion(2)]
    private sealed class NextTill : Till;

    [ClassVersion(2, OldestVersion = 2)]
    private sealed class CleanedTill : Till;

    [Serializer(typeof(OwnSerializer))]
    private sealed class TillWithSerializer : Till;

    private sealed class OwnSerializer : ClassSerializer;
}
