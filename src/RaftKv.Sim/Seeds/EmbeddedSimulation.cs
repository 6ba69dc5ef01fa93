using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// Runs a seed whose nodes live in a user's programs. A client writes under the general faults, and every node must
/// have each acknowledged write afterwards. Then the seed tests one protection.
/// </summary>
internal sealed class EmbeddedSimulation(ScenarioRun run, SeedConfiguration configuration)
{
    private readonly EmbeddedSettings _settings = configuration.Embedded!;
    private readonly EmbeddedCluster _cluster = new(run, configuration);
    private readonly List<(GroupId Group, string Key)> _acknowledged = [];
    private int _writes;

    public void Run()
    {
        run.World.Network.Describe = Wire.FrameText.Describe;
        run.CompleteResult = result => result with { Situations = _cluster.Checks.Situations.ByName() };
        run.NoteCheck(SeedChecks.Invariants.Name);
        run.NoteCheck(SeedChecks.Programs.Name);
        _cluster.Start(_cluster.Programs, inits: true);
        run.Repeat("write", _cluster.Client, configuration.ElectionTimeout / 2, WriteAsync);
        run.RunWithFaults([.. _cluster.Programs.Select(program => program.Host)]);
        // The scripts take one member away, so they count on both others.
        run.World.Await("the catch-up of all members", () => _cluster.Programs.All(program =>
            _cluster.Groups.All(group => program.Node?.Find(group) is { Condition.HasServed: true })));

        var choose = run.World.Decisions.Stream(Lanes.Cluster.Administrator);
        var lives = new EmbeddedLives(_cluster, choose);
        if (_settings.BeginsOlder)
            lives.Upgrade();
        RequireAcknowledgedWrites();
        var protections = new EmbeddedProtections(_cluster, choose);
        Action ending = _settings.Ending switch
        {
            EmbeddedEnding.SecondFounding => () => lives.BeginTwice(restores: false),
            EmbeddedEnding.SecondRestore => () => lives.BeginTwice(restores: true),
            EmbeddedEnding.FirstGroupLeaves => lives.LetFirstGroupLeave,
            EmbeddedEnding.Users => protections.RequireUsers,
            EmbeddedEnding.SmallHeap => protections.RequireBoundedMemory,
            EmbeddedEnding.FaultInGroup => protections.RequireLocalFaults,
            EmbeddedEnding.FullHeap =>
                new PassingFullHeap(_cluster, choose, _settings.Entry == EmbeddedEntry.Class).Run,
            EmbeddedEnding.OutgrownHeap =>
                new OutgrownHeap(_cluster, choose, _settings.Entry == EmbeddedEntry.Class).Run,
            EmbeddedEnding.FullDiskOfMachine => new PassingMachineWait(_cluster, choose).Run,
            _ => throw new InvalidOperationException($"{_settings.Ending} is no ending."),
        };
        ending();
    }

    private async Task WriteAsync(NodePlatform platform, IDecisions choose)
    {
        var group = _cluster.Groups[choose.Choose("group", _cluster.Groups.Count)];
        var key = $"key{++_writes}";
        if (await _cluster.TryWriteAsync(platform, group, key, value: key))
            _acknowledged.Add((group, key));
    }

    private void RequireAcknowledgedWrites()
    {
        foreach (var (group, key) in _acknowledged.ToArray())
        {
            foreach (var program in _cluster.Programs)
            {
                Promise.Embedded.Require(
                    _cluster.Read(program, group, key) == key, $"{group} on {program.Host} has lost {key}");
            }
        }
    }
}
