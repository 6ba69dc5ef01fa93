using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>
/// The real server program, with its command line, sockets, files and threads, runs in the simulator.
/// </summary>
public sealed class RealNodeTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    private static readonly string _server = SampleRunTests.ProgramOf(RealCluster.Project);

    [ProgramFact]
    public void Three_real_nodes_serve_a_client()
    {
        var result = workers.Run(RealCluster.Of(_server) with { Faults = FaultKinds.None }, 1).Single();
        Assert.True(result.Verdict == SeedVerdict.Passed, result.Violation);
    }

    [ProgramFact]
    public void A_trace_shows_the_messages_of_RaftKv_and_takes_none_for_PostgreSQL()
    {
        var options = RealCluster.Of(_server) with { Faults = FaultKinds.None };
        var messages = workers.Trace(options, seeds: 1).Single().Lines(TraceKind.Deliver).ToArray();
        Assert.Contains(messages, message => message.Contains("append entr", StringComparison.Ordinal));
        Assert.DoesNotContain(messages, message => message.Contains("PostgreSQL", StringComparison.Ordinal));
    }

    [ProgramFact]
    public void An_operation_that_is_too_slow_fails_a_seed_without_faults()
    {
        // A write needs more than a millisecond: two round trips and a flush.
        var options = RealCluster.Of(_server) with { Faults = FaultKinds.None, MaxLatency = 1_000_000 };
        Assert.Equal("operations are fast without faults", workers.Run(options, 1).Single().Property);
    }
}
