using RaftKv.Etcd;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A transaction that reads a revision never sees its own writes there, whatever its members run.</summary>
public sealed class OwnWritesTests
{
    [Fact]
    public void A_Clerk_reads_the_newest_revision_as_it_was() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(rig);
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", "old");

        var result = await clerk.ExecuteAsync(PutAndRead("k", cluster.Leader.StateMachine.Revision));

        Assert.Equal("old"u8, Assert.Single(result.Results![1].Page!.Items).Value.Span);
    });

    private static KvRequest PutAndRead(string written, long revision) => KvRequest.Transact(new(
        [], [KvRequest.Put(written, "new"), KvRequest.Scan(KvScan.Of("k") with { Revision = revision })], []));

    private static async Task<LabCluster> StartAsync(Rig rig)
    {
        var cluster = new LabCluster(rig, 3)
        {
            Etcd = EtcdLimits.Default,
        };
        await cluster.StartAsync();
        return cluster;
    }
}
