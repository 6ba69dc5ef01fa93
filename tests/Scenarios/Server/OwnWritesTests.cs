using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>A transaction that reads a revision never sees its own writes there, whatever its members run.</summary>
public sealed class OwnWritesTests
{
    [Fact]
    public void A_Clerk_reads_the_newest_revision_as_it_was() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(rig, _ => ProtocolVersions.Supported.Newest);
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", "old");

        var result = await clerk.ExecuteAsync(PutAndRead("k", cluster.Leader.StateMachine.Revision));

        Assert.Equal("old"u8, Assert.Single(result.Results![1].Page!.Items).Value.Span);
    });

    [Fact]
    public void Beside_an_older_member_only_the_transaction_waits_that_it_would_get_wrong() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(
            rig, id => id == 3 ? ProtocolVersions.WithParts : ProtocolVersions.Supported.Newest);
        await using var clerk = cluster.NewClerk();
        await clerk.PutAsync("k", "old");
        var revision = cluster.Leader.StateMachine.Revision;

        var waiting = await cluster.Leader.ExecuteAsync(LabCluster.Command(PutAndRead("k", revision)));
        var ofOtherKey = await clerk.ExecuteAsync(PutAndRead("other", revision));
        var ofEarlierRevision = await clerk.ExecuteAsync(PutAndRead("k", revision));

        Assert.Equal(KvStatus.Busy, waiting.Status);
        Assert.Equal("old"u8, ofOtherKey.Results![1].Page!.Items[0].Value.Span);
        Assert.Equal("old"u8, ofEarlierRevision.Results![1].Page!.Items[0].Value.Span);
    });

    [Fact]
    public void A_member_does_not_drop_the_rules_of_etcd_for_an_older_leader() => Rig.Run(async rig =>
    {
        var cluster = await StartAsync(rig, _ => ProtocolVersions.WithTraces);
        var key = EtcdCalls.Bytes("k");
        var inner = new TxnRequest { Compare = { new Compare { Key = key, Version = 0 } } };
        var request = new TxnRequest
        {
            Success = { new RequestOp { RequestPut = new() { Key = key } }, new RequestOp { RequestTxn = inner } },
        };

        var error = await cluster.EtcdOf(cluster.Follower).ErrorOfAsync(request);

        Assert.Equal("etcdserver: request timed out", error);
        Assert.Null(cluster.Leader.StateMachine.Read("k"));
    });

    private static KvRequest PutAndRead(string written, long revision) => KvRequest.Transact(new(
        [], [KvRequest.Put(written, "new"), KvRequest.Scan(KvScan.Of("k") with { Revision = revision })], []));

    private static async Task<LabCluster> StartAsync(Rig rig, Func<int, int> protocolOf)
    {
        var cluster = new LabCluster(rig, 3)
        {
            Etcd = EtcdLimits.Default,
            Configure = options => options with { Versions = new(1, protocolOf(options.Replica.Raft.Id.Value)) },
        };
        await cluster.StartAsync();
        return cluster;
    }
}
