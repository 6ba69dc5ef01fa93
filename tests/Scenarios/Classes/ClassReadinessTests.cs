using RaftKv.Classes;
using RaftKv.Extensions;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>Which servers of a class a readiness probe leaves in their Service.</summary>
public sealed class ClassReadinessTests
{
    private const string HealthQuery = "";

    [Fact]
    public void All_servers_stay_ready_if_no_snapshot_can_store_the_state() => ClassLab.Run<Calendar>(async lab =>
    {
        await lab.Client<Calendar>().CallAsync(c => c.Add(DateTimeKind.Local));
        lab.Cluster.Servers.ForEach(server => server.Replica.Snapshots.TakeNow());
        await lab.RestAsync();

        Assert.Empty(await PassingAsync(lab, HealthQuery));
        Assert.Equal([1, 2, 3], await PassingAsync(lab, ServerReadiness.Query));
    });

    [Fact]
    public void A_server_that_differs_is_ready_only_if_all_do() => ClassLab.Run<Calendar>(async lab =>
    {
        await lab.Client<Calendar>().CallAsync(c => c.Add(DateTimeKind.Utc));
        await lab.RestAsync();

        await lab.DeployAsync<Changed>(2, 3);
        Assert.Equal([1], await PassingAsync(lab, HealthQuery));
        Assert.Equal([1], await PassingAsync(lab, ServerReadiness.Query));

        await lab.DeployAsync<Changed>(1);
        Assert.Empty(await PassingAsync(lab, HealthQuery));
        Assert.Equal([1, 2, 3], await PassingAsync(lab, ServerReadiness.Query));
    });

    [Fact]
    public void A_learner_is_healthy_but_not_ready() => ClassLab.Run<Calendar>(async lab =>
    {
        await lab.JoinAsync(4);

        Assert.Equal([1, 2, 3, 4], await PassingAsync(lab, HealthQuery));
        Assert.Equal([1, 2, 3], await PassingAsync(lab, ServerReadiness.Query));
    });

    private static async Task<List<int>> PassingAsync(ClassLab lab, string query)
    {
        List<int> passing = [];
        foreach (var id in Enumerable.Range(1, lab.Cluster.Servers.Count))
        {
            var node = lab.Server(id).Node;
            var probe = new HealthProbe(node.Loop, node.Time) { Health = node.Health };
            if (await probe.ReadyPageAsync(query) is { IsHealthy: true })
                passing.Add(id);
        }

        return passing;
    }

    [ClassVersion(1)]
    private sealed class Calendar
    {
        private readonly List<DateTime> _days = [];

        public void Add(DateTimeKind kind) => _days.Add(new DateTime(TimeSpan.TicksPerDay, kind));
    }

    [ClassVersion(1)]
    private sealed class Changed
    {
        private readonly List<DateTime> _days = [];

        public void Add(DateTimeKind kind) => _days.Add(new DateTime(2 * TimeSpan.TicksPerDay, kind));
    }
}
