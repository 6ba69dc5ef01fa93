using Google.Protobuf;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// A calm cluster must answer each call of a client that behaves well at the first attempt: in a full store, and beside
/// a client that reads nothing. Under faults, any of these calls could time out.
/// </summary>
internal sealed class GoodClientCheck(EtcdClient client, EtcdClient slowClient, SimCluster cluster)
{
    private const int SlowStreams = 4;

    /// <summary>More events than a small window has room for.</summary>
    private const int Rounds = 5;

    private static readonly ByteString _key = ByteString.CopyFromUtf8("good");

    private Exchange? _unserved;

    private static RangeRequest Get => new() { Key = _key };

    private TimeSpan Patience => client.ElectionTimeout * 12;

    public async Task RunAsync()
    {
        var ledTerms = cluster.Checks.LedTerms;
        await FindConnectedMemberAsync();
        if (client.Notes.Settings.Space is { QuotaBytes: > 0 and var quota })
            await UseFullStoreAsync(quota);
        await UseBesideSlowClientAsync();
        await client.UntilAsync(cluster.IsSettled);
        // An election may fail any call.
        if (_unserved is { } call && cluster.Checks.LedTerms == ledTerms)
            throw new InvariantViolationException(
                EtcdProperties.Service, $"{call} gets {CallText.Of(new Answer(call.Response, call.Error))}");
    }

    /// <summary>
    /// After a partition, a member may still be connecting to the leader. Its writes and its reads use different
    /// connections, so the client stays with a member that has served both.
    /// </summary>
    private async Task FindConnectedMemberAsync()
    {
        while (true)
        {
            var write = await client.RepeatAsync(new DeleteRangeRequest { Key = _key });
            var read = await client.RepeatAsync(Get);
            if (read.Member == write.Member)
                return;
        }
    }

    private async Task UseFullStoreAsync(int quota)
    {
        var ballast = new string('.', SpaceSettings.BallastBytes);
        for (var puts = 0; puts * ballast.Length <= quota; puts++)
            await client.EndAsync(Open(client, KeyRequests.Put($"good{puts}", ballast)), Patience);
        // A follower with a slow disk may still store that burst, and its reads wait for it.
        await client.UntilAsync(cluster.IsSettled);
        await CallAsync(Get);
        await RenewAsync();
        // A leader without a quota may have taken more ballast than this one allows.
        await CallAsync(SpaceOperations.BallastDeletion);
        var deletion = await CallAsync(new DeleteRangeRequest { Key = _key, RangeEnd = ByteString.CopyFromUtf8("h") });
        var compaction = new CompactionRequest { Revision = deletion.Response?.Header.Revision ?? 0 };
        await CallAsync(compaction, allowed: EtcdError.Compacted);
        await new SpaceOperations(client, client.RepeatAsync).RecoverAsync();
    }

    private async Task UseBesideSlowClientAsync()
    {
        var create = new WatchRequest { CreateRequest = new() { Key = _key } };
        var stalled = Enumerable.Range(0, SlowStreams).Select(_ => Open(slowClient, create)).ToList();
        var watch = Open(client, create);
        await ReadAsync(watch);
        for (var round = 0; round < Rounds && _unserved is null; round++)
        {
            await CallAsync(new PutRequest { Key = _key, Value = ByteString.CopyFrom(new byte[200]) });
            await ReadAsync(watch);
            await CallAsync(Get);
        }

        await RenewAsync();
        stalled.ForEach(stream => stream.Cancel());
        watch.Cancel();
    }

    private async Task RenewAsync()
    {
        var stream = Open(client, new LeaseKeepAliveRequest { ID = 1 });
        await ReadAsync(stream);
        stream.Cancel();
    }

    private async Task<Exchange> CallAsync(IMessage request, EtcdError? allowed = null)
    {
        var call = await client.EndAsync(Open(client, request), Patience);
        if (call.Error is { } error && error != allowed && !WaitsForRestore(call))
            _unserved ??= call;
        return call;
    }

    /// <summary>A member that falls behind the leader's short log serves no read until it has its snapshot.</summary>
    private bool WaitsForRestore(Exchange call) => call is { IsUnknown: true, Requests: [{ Message: RangeRequest }] }
        && cluster.ServerOn(call.Member) is { Replica.State.IsRestoring: true };

    private async Task ReadAsync(ClientCall stream)
    {
        var isAnswered = false;
        client.Notes.World.After(Patience, () =>
        {
            if (!isAnswered)
                stream.Cancel();
        });
        isAnswered = await stream.ReadAsync() is not (null or WatchResponse { Canceled: true });
        if (!isAnswered)
            _unserved ??= stream.Exchange;
    }

    private ClientCall Open(EtcdClient caller, IMessage request) =>
        caller.Open(request, client.Member, Login.Root, requiresLeader: false);
}
