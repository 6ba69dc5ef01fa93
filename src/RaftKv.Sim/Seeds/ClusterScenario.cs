using RaftKv.Diagnostics;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>A cluster of RaftKv's libraries, with its clients, faults and checks.</summary>
/// <param name="tested">The class that all seeds host; null: they test the store.</param>
/// <param name="watch">Gets each cluster before it starts. It must not change the run.</param>
internal sealed class ClusterScenario(ClassUnderTest? tested = null, Action<SimWorld, SimCluster>? watch = null)
    : Scenario<SeedConfiguration>
{
    public static ClusterScenario Instance { get; } = new();

    internal override string Name => tested?.Class.Name ?? "cluster";

    internal override string Command =>
        tested is null && !IsOtherSimulator ? "dotnet run --project src/RaftKv.Sim --" : base.Command;

    /// <summary>Whether this is a simulator outside the project, such as the tool or one with a planted bug.</summary>
    private static bool IsOtherSimulator =>
        Path.GetFileName(ThisProgram.Location) == "RaftKv.Sim.dll"
        && !ThisProgram.Location.StartsWith(Path.GetFullPath("src/RaftKv.Sim/"), StringComparison.Ordinal);

    internal override Watchdog Watchdog => tested?.Watchdog ?? new() { CpuLimit = Watchdog.LongEvent };

    internal override Vocabulary Vocabulary { get; } = new ClusterVocabulary();

    internal override IReadOnlyList<string> Focuses => tested is not null ? [] :
    [
        "consensus", "etcd", "operations", "operator", "parts", "class", "bottleneck", "availability", "directories",
        "embedded", "disks", "crossed", "shards", "grown", "sick", "hiccups", "aimed", "commands",
    ];

    protected override IEnumerable<Func<SeedConfiguration, SeedConfiguration>> Simplifications =>
        ClusterSimplifications.All;

    internal override string FocusOf(ScenarioSettings settings) => (SeedConfiguration)settings switch
    {
        { Embedded: not null } => "embedded",
        { Bottleneck: not null } => "bottleneck",
        { FixedDisks: not null } => "disks",
        { Availability: not null } => "availability",
        { Directories: not null } => "directories",
        { Operator: not null } => "operator",
        { Etcd: not null } => "etcd",
        { Operations: not null } => "operations",
        _ => "consensus",
    };

    /// <summary>Seeds of each other focus may have the check for leaks, a class, or crossed draws.</summary>
    internal override bool HasFocus(ScenarioSettings settings, string focus) => focus switch
    {
        "parts" => ((SeedConfiguration)settings).ChecksLeaks,
        "class" => ((SeedConfiguration)settings).HostsClass == true,
        "crossed" => ((SeedConfiguration)settings).IsCrossed,
        "shards" => ((SeedConfiguration)settings).Shards > 0,
        "grown" => ((SeedConfiguration)settings).Operator is { Grows: true },
        "sick" => ((SeedConfiguration)settings).SickMinority is not null,
        "hiccups" => ((SeedConfiguration)settings).Hiccup is not null,
        "aimed" => ((SeedConfiguration)settings).RareBranch is not null,
        "commands" => ((SeedConfiguration)settings).Operations is { HasTally: true },
        _ => base.HasFocus(settings, focus),
    };

    internal override Scenario? Related(string name) =>
        name == CoreScenario.Instance.Name ? CoreScenario.Instance : null;

    internal override void Convert(System.Text.Json.Nodes.JsonObject settings) => FormerSettings.Remove(settings);

    internal override string? ProblemOf(ScenarioSettings settings) =>
        SettingRanges.ProblemOf((SeedConfiguration)settings);

    /// <summary>
    /// A replay tests the simulator and not the product, so the default sweep leaves it to longer ones.
    /// </summary>
    internal override bool IsReplayed(ulong seed) => seed > 1000 && seed % 100 == 0;

    internal override bool RunsUserCode => false;

    internal override bool ComparesTraces => false;

    internal override NetworkOptions NetworkOf(ScenarioSettings settings)
    {
        var seed = (SeedConfiguration)settings;
        var network = base.NetworkOf(settings) with { TearsMessages = seed.TearsMessages };
        if (seed.Sizes.LeastRequestWindowBytes < Consensus.Sizes.Default.LeastRequestWindowBytes)
            network = network with { NoticesLostResets = true };
        if (seed.ConnectsAtOnce)
            network = network with { Conditions = new LinkConditions() };
        if (seed.Bottleneck is not null)
            network = network with { SendBufferBytes = BottleneckSettings.SendBufferBytes };
        return seed.GivesUpSoon
            ? network with { SilenceLeast = seed.ElectionTimeout / 4, SilenceMost = seed.ElectionTimeout }
            : network;
    }

    protected override SeedConfiguration Draw(IDecisions choose) =>
        tested is null ? SeedKinds.Draw(choose) : SeedKinds.DrawForClass(choose);

    protected override void Run(ScenarioRun run, SeedConfiguration settings)
    {
        if (settings.Embedded is not null)
        {
            new EmbeddedSimulation(run, settings).Run();
            return;
        }

        if (settings.Bottleneck is not null)
        {
            var bottleneck = new BottleneckSimulation(run, settings);
            watch?.Invoke(run.World, bottleneck.Cluster);
            bottleneck.Run();
            return;
        }

        if (settings.FixedDisks is not null)
        {
            var disks = new FixedDiskSimulation(run, settings);
            watch?.Invoke(run.World, disks.Cluster);
            disks.Run();
            return;
        }

        Situations situations;
        try
        {
            // It comes first, because it finds a bug sooner than a cluster does, and tells it more briefly.
            SeedChecks.StoreAlone.Run(run, settings, () => new StoreAloneCheck(run.World, settings).Run());
            if (run.World.Failure is not null)
                return;
            using var spans = SeedChecks.Spans.TryBegin(run, settings) ? new SpanCheck(run.World) : null;
            var simulation = new Simulation(run, settings, tested);
            situations = simulation.Cluster.Situations;
            QueueSituations.CountIn(situations);
            watch?.Invoke(run.World, simulation.Cluster);
            simulation.Run();
            if (run.World.Failure is null)
                simulation.RunFinalChecks();
        }
        finally
        {
            Moments.Listener = null;
        }

        SeedChecks.SickMinority.Run(run, settings, () => new SickMinorityPhase(run, settings.SickMinority!).Run());
        SeedChecks.Hiccups.Run(run, settings, () => new HiccupPhase(run.World, settings.Hiccup!, situations).Run());
        SeedChecks.RareBranches.Run(
            run, settings, () => new RareBranchPhase(run.World, situations).Run(settings.RareBranch!.Value));
    }
}
