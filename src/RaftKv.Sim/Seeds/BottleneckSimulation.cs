using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Seeds;

/// <summary>
/// Runs a seed with one lasting bottleneck. Other seeds demand progress only when their faults have ended. This one
/// compares calls, terms and bytes with what the bottleneck allows.
/// </summary>
internal sealed class BottleneckSimulation(ScenarioRun run, SeedConfiguration configuration)
{
    public SimCluster Cluster { get; } = new(run.World, configuration);

    public void Run()
    {
        run.World.Network.Describe = Wire.FrameText.Describe;
        run.Servers = Cluster.Hosts;
        var history = new LoadHistory(run.World, Cluster);
        run.CompleteResult = result => result with
        {
            Operations = history.Operations,
            UnknownOperations = history.UnknownOperations,
            Elections = Cluster.Checks.LedTerms,
            Situations = Cluster.Situations.ByName(),
        };
        run.NoteCheck(SeedChecks.Invariants.Name);
        run.Check(SeedChecks.Throughput.Name, () => RunChecks(history));
    }

    private void RunChecks(LoadHistory history)
    {
        var rig = new BottleneckRig(run.World, Cluster, configuration, history);
        rig.Prepare();
        // The follower's restart would move the leaders of the side groups.
        if (rig.HasNarrowLinks && configuration.SideGroups == 0)
            new CopyCheck(rig).Run();
        // The heartbeats of side groups would take too much of this check's link.
        if (rig.Settings.Place == BottleneckPlace.MemberLinks && configuration.SideGroups == 0)
            new LongWriteCheck(rig).Run();
        if (rig.Settings.Place == BottleneckPlace.MemberLinks)
            new LatencyCheck(rig).Run();
        if (!rig.HasNarrowLinks && rig.Client is EtcdLoadClient client)
            new StallCheck(rig, client).Run();
        new FullLoadCheck(rig).Run();
        if (rig.Settings.Place == BottleneckPlace.MemberLinks)
            new CrowdCheck(rig).Run();
        new OverloadCheck(rig).Run();
    }
}
