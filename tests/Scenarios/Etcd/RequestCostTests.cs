using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A request costs what it touches, whatever other callers have stored or wait for.</summary>
public sealed class RequestCostTests
{
    private const long OwnLease = 1_000_000;

    [Theory]
    [InlineData(KvStoreKind.HashMap)]
    [InlineData(KvStoreKind.SkipList)]
    public void Work_grows_no_faster_than_the_logarithm_of_unrelated_data(KvStoreKind kind)
    {
        var few = Measure(kind, unrelated: 1_000);
        var many = Measure(kind, unrelated: 10_000);

        // The logarithm grows by a third. The depth of one search in a random tree varies, too.
        Assert.Empty(
            from name in few.Keys
            where many[name] > (2 * few[name]) + 10
            select $"{name}: {few[name]}, then {many[name]}");
        Assert.Equal(["idle"], many.Keys.Where(name => many[name] < 2));
    }

    private static Dictionary<string, long> Measure(KvStoreKind kind, int unrelated)
    {
        var work = new Dictionary<string, long>();
        Run(MeasureAsync, new KvOptions { Store = kind });
        return work;

        async Task MeasureAsync(MeteredMember member)
        {
            await member.FillAsync("own", keys: 10);
            var past = member.Revision;
            await AddUnrelatedAsync(member, unrelated);
            foreach (var (name, request) in Requests(past))
                await CountAsync(name, () => member.CallAsync(request));
            var watch = KvRequest.Watch(new KvScan { Prefix = "quiet" }, past, TimeSpan.Zero);
            await CountAsync(
            "watch of a Clerk",
            () => member.Server.ExecuteAsync(LabCluster.Command(watch)).AsTask());
            await CountAsync("idle", () => member.Rig.SleepAsync(TimeSpan.FromSeconds(30)));

            async Task CountAsync(string name, Func<Task> act)
            {
                var before = member.Server.Turns.Total;
                await act();
                work[name] = member.Server.Turns.Total - before;
            }
        }
    }

    /// <summary>Adds so many keys, revisions, deleted keys, leases, watches and callers that wait for locks.</summary>
    private static async Task AddUnrelatedAsync(MeteredMember member, int count)
    {
        await member.FillAsync("locks", count);
        await member.FillAsync("removed", count);
        await member.CallAsync(Delete(Below("removed")));
        await member.BeginAllAsync(count, i => new LeaseGrantRequest { ID = i + 1, TTL = 3_600 });
        await member.BeginAllAsync(count, i => new LockRequest { Name = Bytes($"locks/{i}"), Lease = i + 1 });
        await member.BeginAllAsync(count, i => Watch(new() { Key = Bytes($"w/{i}/a"), RangeEnd = Bytes($"w/{i}/m") }));
        Assert.InRange(member.Server.Watches.Count, 2 * count, 3 * count);
    }

    private static Dictionary<string, IMessage> Requests(long past)
    {
        var one = new RangeRequest { Key = Bytes("own/1/k") };
        var own = Below("own");
        var put = new PutRequest { Key = one.Key, PrevKv = true, Lease = OwnLease };
        var pastPage = new RangeRequest(own) { Revision = past, Limit = 2 };
        return new()
        {
            ["get"] = one,
            ["get in the past"] = new RangeRequest(one) { Revision = past },
            ["list"] = own,
            ["page in the past"] = pastPage,
            ["page of many keys"] = new RangeRequest(Below("locks")) { Limit = 2 },
            ["count of many keys"] = new RangeRequest(Below("locks")) { CountOnly = true },
            ["grant"] = new LeaseGrantRequest { ID = OwnLease, TTL = 3_600 },
            ["put"] = put,
            ["put between watches"] = new PutRequest { Key = Bytes("w/5/z") },
            ["compare"] = new TxnRequest { Compare = { CompareAll(own) } },
            ["transaction"] = new TxnRequest
            {
                Success = { new RequestOp { RequestPut = put }, new RequestOp { RequestRange = pastPage } },
            },
            ["renewal"] = new LeaseKeepAliveRequest { ID = OwnLease },
            ["time to live"] = new LeaseTimeToLiveRequest { ID = OwnLease, Keys = true },
            ["lock"] = new LockRequest { Name = Bytes("mine"), Lease = OwnLease },
            ["campaign"] = new CampaignRequest { Name = Bytes("office"), Lease = OwnLease },
            ["watch of a key"] = Watch(one, past),
            ["watch of a range"] = Watch(own, past),
            ["revoke"] = new LeaseRevokeRequest { ID = OwnLease },
            ["delete"] = Delete(own),
            ["compaction"] = new CompactionRequest { Revision = past },
        };
    }
}
