using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Scenarios.Cluster.Mit;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.Scenarios.Cluster.Scenarios;

/// <summary>Promises about leases and compaction in which the store differs from etcd 3.4.</summary>
public sealed class HistoryScenarios
{
    /// <summary>Only writes carry the time to the next leader, so an idle store ends its leases later.</summary>
    [Fact]
    public void A_lease_ends_on_time_while_clients_write_and_leaders_change() => KvLab.Run(3, lab =>
    {
        var client = lab.NewClient();
        Do(lab, client, async clerk =>
        {
            var lease = await clerk.GrantLeaseAsync(TimeSpan.FromSeconds(20));
            await clerk.ExecuteAsync(KvRequest.Put("owner", Bytes("me")) with { Lease = lease.Id });
        });

        for (var change = 0; change < 3; change++)
        {
            lab.Sleep(5_000);
            lab.Put(client, "other", "1");
            var leader = Enumerable.Range(0, 3).Single(lab.Leads);
            var successor = (leader + 1) % 3;
            lab.BeginTransfer(leader, successor);
            lab.Await("the successor leads", () => lab.Leads(successor), TimeSpan.FromSeconds(1));
        }

        // If each leader renewed the lease, it would last for 35 s.
        var owner = KvScan.Of("owner") with { CountOnly = true };
        lab.Sleep(3_000);
        Do(lab, client, async clerk => Assert.Equal(1, (await clerk.ScanAsync(owner)).Count));
        lab.Sleep(4_000);
        Do(lab, client, async clerk => Assert.Equal(0, (await clerk.ScanAsync(owner)).Count));
    });

    [Fact]
    public void A_watch_from_the_compacted_revision_gets_its_delete() => KvLab.RunFirstSeed(3, lab =>
        Do(lab, lab.NewClient(), async clerk =>
        {
            var deleted = await clerk.PutAsync("k", "1") + 1;
            await clerk.DeleteAsync("k");
            await clerk.PutAsync("k", "2");
            await clerk.ExecuteAsync(KvRequest.Compact(deleted));

            var first = await clerk.WatchAsync(KvScan.Of("k"), fromRevision: deleted).FirstAsync();

            Assert.Equal((deleted, true), (first.Revision, first.IsDelete));
        }));

    [Fact]
    public void A_transaction_with_a_compacted_read_changes_nothing() => KvLab.RunFirstSeed(3, lab =>
    {
        Do(lab, lab.NewClient(), async clerk =>
        {
            var old = await clerk.PutAsync("k", "1");
            await clerk.ExecuteAsync(KvRequest.Compact(await clerk.PutAsync("k", "2")));
            var transaction = new KvTransaction(
                [], [KvRequest.Put("k", Bytes("3")), KvRequest.Scan(new KvScan { Revision = old })], []);

            var refused = await Assert.ThrowsAsync<KvRejectedException>(async () =>
                await clerk.TransactAsync(transaction));

            Assert.Equal(new KvRefusal(KvReason.Compacted, (ulong)old, (ulong)old + 1), refused.Refusal);
        });

        lab.Sleep(1_000);
        Assert.All(Enumerable.Range(0, 3), server =>
            Assert.Equal("2", Text(lab.ServerOf(server)!.StateMachine.Query(KvRequest.Get("k")).Value!.Value)));
    });

    private static void Do(KvLab lab, KvClient client, Func<Clerk, Task> work)
    {
        var job = client.Begin(() => work(client.Clerk));
        lab.Await("the client's work", () => job.IsDone, TimeSpan.FromSeconds(60));
    }
}
