using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>One test for each thing that the system tier covers in depth.</summary>
[Collection(nameof(RealProcesses))]
public sealed class SmokeTests
{
    [Fact]
    public async Task A_real_cluster_keeps_a_write_when_its_leader_is_killed()
    {
        using var nodes = new NodeProcesses(electionTimeoutMs: 1000);
        nodes.StartAll();
        await using var clerk = nodes.Connect();
        await clerk.PutAsync("greeting", "hello");
        await nodes.KillAsync((await nodes.LeaderAsync()).Id);
        await clerk.AppendAsync("greeting", ", world");
        Assert.Equal("hello, world", await clerk.GetStringAsync("greeting"));
    }

    [Fact]
    public async Task The_etcd_API_and_the_Clerk_see_the_same_keys()
    {
        var node = new EtcdNode();
        await node.InitializeAsync();
        try
        {
            await node.PutAsync("greeting", "hello");
            var revision = await node.Clerk.AppendAsync("greeting", ", world");
            var range = await node.RangeAsync(new RangeRequest { Key = EtcdNode.Bytes("greeting") });
            var found = Assert.Single(range.Kvs);
            Assert.Equal(("hello, world", revision), (found.Value.ToStringUtf8(), found.ModRevision));
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    [ProgramFact]
    public void A_compiled_program_runs_in_the_simulator()
    {
        var result = OrdinaryPrograms.Run(OrdinaryPrograms.Options("counter"), 1).Single();
        Assert.True(result.Verdict == SeedVerdict.Passed, result.Violation);
        Assert.True(result.SimulatedTime >= TimeSpan.FromSeconds(15));
    }
}
