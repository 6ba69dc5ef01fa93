using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Sim.Etcd;
using static RaftKv.Sim.Parts.EtcdLab;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Repeats the same calls with new keys, and cleans up after them. Nothing in a member may grow in each round, except
/// for its log and its history.
/// </summary>
internal sealed class LeakDrill(Rig rig, EtcdLab lab, EtcdServices[] members)
{
    public async Task RunAsync()
    {
        var first = await RunRoundAsync("x");
        var second = await RunRoundAsync("xx");
        var third = await RunRoundAsync("xxx");
        var growing = second.GrownSince(first).Intersect(third.GrownSince(second)).FirstOrDefault();
        rig.Require(growing is null, $"{growing} has more items after each round of the same calls");
    }

    private async Task<Census> RunRoundAsync(string name)
    {
        foreach (var member in members)
            await CallAsync(member, Bytes(name));
        await using (var clerk = lab.Cluster.NewClerk())
        {
            await using var held = await clerk.LockAsync(name);
            await clerk.ReadEventsAsync(new KvScan { Prefix = name }, 1, default);
        }

        await rig.SleepAsync(Rig.Moment);
        return new Census(members, part => part is RaftLog or KvHistory || IsDeletedKeys(part));
    }

    private bool IsDeletedKeys(object part) =>
        part is IKvStore && lab.Cluster.Servers.Exists(server => server.StateMachine.State.Deleted == part);

    private async Task CallAsync(EtcdServices member, ByteString name)
    {
        var end = ByteString.CopyFrom([.. name.Span[..^1], (byte)'y']);
        var lease = await lab.AskAsync<LeaseGrantResponse>(member, new LeaseGrantRequest { TTL = 3600 });
        await lab.AskAsync<LockResponse>(member, new LockRequest { Name = name, Lease = lease.ID });
        IMessage[] waiting =
        [
            new WatchRequest { CreateRequest = new() { Key = name, ProgressNotify = true } },
            new WatchRequest { CreateRequest = new() { Key = name, RangeEnd = end } },
            new WatchRequest { CreateRequest = new() { Key = name, RangeEnd = Bytes("z") } },
            new LeaseKeepAliveRequest { ID = lease.ID },
        ];
        var calls = Array.ConvertAll(waiting, request => new LabCall(member, request, Login.Root));
        var put = new RequestOp { RequestPut = new() { Key = name, Lease = lease.ID } };
        await lab.AskAsync<TxnResponse>(member, new TxnRequest { Success = { put } });
        // A follower has not applied that write yet, so these wait for it.
        calls[0].Send(new WatchRequest { ProgressRequest = new() });
        await lab.AskAsync<RangeResponse>(member, new RangeRequest { Key = name, Serializable = true });
        await lab.AskAsync<RangeResponse>(member, new RangeRequest { Key = name, RangeEnd = end });
        await lab.AskAsync<MemberListResponse>(member, new MemberListRequest { Linearizable = true });
        await lab.AskAsync<LeaseRevokeResponse>(member, new LeaseRevokeRequest { ID = lease.ID });
        Array.ForEach(calls, call => call.Cancel());
    }
}
