using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>The minimizer ends only if a smaller plan always gives fewer incidents.</summary>
public sealed class IncidentsTests
{
    [Fact]
    public void A_run_has_no_more_incidents_than_its_plan_even_if_two_faults_share_a_lane()
    {
        PlannedIncident[] plan = [new(new Incident(Concern.Disk, -2, 1), 10)];
        var incidents = new Incidents(plan, record: true);
        Assert.True(incidents.TryBegin(plan[0].Incident, 10));
        Assert.True(incidents.TryBegin(plan[0].Incident, 20));
        Assert.Equal(plan, incidents.Recorded);
    }
}
