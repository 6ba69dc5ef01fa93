using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using Xunit;

namespace RaftKv.Scenarios.Operations;

public sealed class OperationWorkloadTests
{
    private const int MostSeeds = 20;

    [Fact]
    public void The_sweep_runs_every_operation_of_a_program()
    {
        var missing = OperationExamples.OfPrograms.ToList();
        var schedules = Enumerable.Range(1, 1000).Select(seed => Schedule.Of((ulong)seed))
            .Where(schedule => schedule.Configuration.Operations is not null);

        foreach (var schedule in schedules.Take(MostSeeds).TakeWhile(_ => missing.Count > 0))
        {
            var servers = new List<KvServer>();
            var scenario = new ClusterScenario(
                watch: (_, cluster) => cluster.ServerStarted += (_, server, _, _) => servers.Add(server));
            var result = (schedule with { Scenario = scenario }).Run();
            Assert.True(result.Violation is null, $"seed {schedule.Seed}: {result.Violation}");
            missing.RemoveAll(operation => servers.Exists(server => server.Operations.Of(operation, KvStatus.Ok) > 0));
        }

        Assert.True(
            missing.Count == 0,
            $"No workload has run {string.Join(", ", missing)} in {MostSeeds} seeds. Add one to OperationMix.cs.");
    }
}
