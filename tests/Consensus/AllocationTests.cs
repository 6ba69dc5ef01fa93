using Xunit;

namespace RaftKv.Consensus.Tests;

/// <summary>In normal operation, the core commits and compacts entries without allocating memory.</summary>
public sealed class AllocationTests
{
    private const int Entries = 100_000;

    private static readonly byte[] _command = new byte[64];

    [Theory]
    [InlineData(1, 64, 1024 * 1024)]
    [InlineData(64, 64, 1024 * 1024)]
    [InlineData(64, 1, 1024 * 1024)]
    [InlineData(64, 64, 1024)]
    public void Committing_and_delivering_an_entry_allocates_nothing(
        int batch, int inflightAppends, long uncommittedBytes)
    {
        var options = new RaftOptions
        {
            Id = new NodeId(1),
            MaxInflightAppends = inflightAppends,
            MaxUncommittedBytes = uncommittedBytes,
        };
        var configuration = Configuration.Of(Enumerable.Range(1, 3).Select(id => new NodeId(id)));
        CoreNode[] cluster =
            [.. Enumerable.Range(1, 3).Select(id => new CoreNode(options with { Id = new(id) }, configuration))];
        foreach (var node in cluster)
            node.Now = cluster[0].Raft.NextDeadline;
        cluster[0].Elapse();
        Pump(cluster);
        for (var warmUp = 0; warmUp < 3; warmUp++)
            Commit(cluster, batch);
        var (first, before) = (cluster[2].Raft.AppliedIndex, GC.GetAllocatedBytesForCurrentThread());
        Commit(cluster, batch);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(Entries, cluster[2].Raft.AppliedIndex - first);
        // One small object for each batch of 64 would add 37,500 bytes. A list that grows once needs less.
        Assert.InRange(allocated, 0, 10_000);
    }

    private static void Commit(CoreNode[] cluster, int batch)
    {
        for (var done = 0; done < Entries; done += batch)
        {
            for (var i = 0; i < Math.Min(batch, Entries - done); i++)
            {
                while (!cluster[0].Propose(_command))
                    Pump(cluster);
            }

            Pump(cluster);
        }
    }

    private static void Pump(CoreNode[] cluster)
    {
        for (var isBusy = true; isBusy;)
        {
            isBusy = false;
            foreach (var node in cluster)
                isBusy |= node.Run(cluster);
        }
    }
}
