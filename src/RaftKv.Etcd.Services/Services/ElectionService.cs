using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>v3electionpb.Election</c>: a lock whose holder tells a value.</summary>
internal sealed class ElectionService(Store store, WaitingQueue queue, CallAccess access)
{
    public IEnumerable<Method> Methods => Method.AtLeader(
        Method.Unary("/v3electionpb.Election/Campaign", "election/campaign", CampaignRequest.Parser,
            (caller, request) => WaitingQueue.Permit(caller, request.Name, request.Lease), CampaignAsync)
            with
        { Waits = true },
        Method.SelfChecking(
            "/v3electionpb.Election/Proclaim", "election/proclaim", ProclaimRequest.Parser, ProclaimAsync),
        Method.SelfChecking("/v3electionpb.Election/Leader", "election/leader", LeaderRequest.Parser, LeaderAsync),
        Method.Stream("/v3electionpb.Election/Observe", "election/observe", LeaderRequest.Parser, ObserveAsync)
            with
        { Needs = MemberNeed.Progress },
        Method.SelfChecking("/v3electionpb.Election/Resign", "election/resign", ResignRequest.Parser, ResignAsync));

    private static KvRequest Put(LeaderKey leader, ByteString value) =>
        KvRequest.Put(RangeConversion.ToKey(leader.Key), value.Memory) with
        {
            Lease = leader.Lease,
            KeepLease = leader.Lease == 0,
        };

    private static EtcdException NotLeader() => new(GrpcStatus.Unknown, "election: not leader");

    private async ValueTask<CampaignResponse> CampaignAsync(CampaignRequest request, Call call)
    {
        var (own, revision) = await queue.JoinAsync(request.Name, request.Lease, request.Value, call);
        var leader = new LeaderKey
        {
            Name = request.Name,
            Key = own.Key,
            Rev = own.CreateRevision,
            Lease = request.Lease != 0 ? request.Lease : own.Lease,
        };
        try
        {
            if (own.Value != request.Value)
                await ProclaimAsync(leader, request.Value, call);
            await queue.WaitAsync(request.Name, own, call);
            return new CampaignResponse { Header = store.Header(revision), Leader = leader };
        }
        catch
        {
            // The next candidate must not wait for one that has given up.
            await queue.LeaveAsync(IfSame(leader, Delete(leader)), request.Lease, call);
            throw;
        }
    }

    private async ValueTask<ProclaimResponse> ProclaimAsync(ProclaimRequest request, Call call)
    {
        var leader = Checked(request.Leader);
        var revision = await ProclaimAsync(leader, request.Value, call);
        return new ProclaimResponse { Header = store.Header(revision) };
    }

    private async ValueTask<ResignResponse> ResignAsync(ResignRequest request, Call call)
    {
        var leader = Checked(request.Leader);
        var resign = await access.PermitAsync(IfSame(leader, Delete(leader)), call);
        var result = await store.ExecuteAsync(resign, call.Cancellation);
        return new ResignResponse { Header = store.Header(result.Revision) };
    }

    private async ValueTask<LeaderResponse> LeaderAsync(LeaderRequest request, Call call)
    {
        var read = await access.PermitAsync(KvRequest.Scan(WaitingQueue.RangeOf(request.Name)), call);
        var (first, revision) = await queue.FirstAsync(request.Name, call, isPatient: false);
        access.Confirm(read, call);
        return first is { } leader
            ? new LeaderResponse { Header = store.Header(revision), Kv = RangeConversion.ToKeyValue(leader) }
            : throw new EtcdException(GrpcStatus.Unknown, "election: no leader");
    }

    /// <summary>Tells the present leader, and then each new leader and each new value.</summary>
    private async Task ObserveAsync(Call call)
    {
        if (await call.ReadAsync(LeaderRequest.Parser) is not { } request)
            return;
        if (call.Access is { } caller)
            WaitingQueue.PermitReading(caller, request.Name);
        (KvKey Key, long ModRevision)? told = null;
        while (true)
        {
            var (leader, revision) = await FirstAsync(request.Name, call);
            if (leader is not null && (leader.Item.Key, leader.Item.ModRevision) != told && !await TellAsync(leader))
                continue;
            await foreach (var change in queue.ChangesAsync(request.Name, leader?.Item.Key, revision + 1, call))
            {
                if (leader is null || change.IsDelete || !await TellAsync(change))
                    break;
            }
        }

        // Returns false if a compaction has removed the value.
        async ValueTask<bool> TellAsync(ObservedKey key)
        {
            if (await WithValueAsync(key, call) is not { } item)
                return false;
            if (call.IsEnding)
                return true;
            if (!access.MayStillRead(WaitingQueue.RangeOf(request.Name), call))
                throw EtcdException.Denied();
            told = (item.Key, item.ModRevision);
            await call.WriteAsync(
                new LeaderResponse { Header = store.Header(key.Revision), Kv = RangeConversion.ToKeyValue(item) });
            return true;
        }
    }

    private async Task<(ObservedKey? Leader, long Revision)> FirstAsync(ByteString name, Call call)
    {
        var (first, revision) = await queue.FirstAsync(name, call, isPatient: true);
        return (first is { } item ? ObservedKey.Of(item, revision, store.Limits) : null, revision);
    }

    /// <summary>Reads a long value again, from this member, when there is room to send it.</summary>
    /// <returns><see langword="null"/> if its revision is compacted.</returns>
    private async ValueTask<KvItem?> WithValueAsync(ObservedKey key, Call call)
    {
        if (key.HasValue)
            return key.Item;
        await store.ReachAsync(key.Revision, call.Cancellation);
        var read = KvRequest.Scan(KvScan.Of(key.Item.Key) with { Revision = key.Revision });
        try
        {
            return (await store.AnswerAsync(read, call, isSerializable: true)).Page!.Items[0];
        }
        catch (EtcdException refusal) when (refusal.Reason == KvReason.Compacted)
        {
            call.Reserved?.Dispose();
            return null;
        }
    }

    private static KvRequest Delete(LeaderKey leader) => KvRequest.Delete(RangeConversion.ToKey(leader.Key));

    /// <summary>Checks that a request names a key.</summary>
    private static LeaderKey Checked(LeaderKey? leader)
    {
        if (leader is null)
            throw new EtcdException(GrpcStatus.Unknown, "\"leader\" field must be provided");
        if (leader.Key.IsEmpty)
            throw Failures.EmptyKey();
        return leader;
    }

    /// <summary>Changes a key unless it is gone or was created anew.</summary>
    private static KvRequest IfSame(LeaderKey leader, KvRequest change) => KvRequest.Transact(new KvTransaction(
        [KvCompare.Of(change.Key, KvTarget.CreateRevision, KvRelation.Equal, leader.Rev)], [change], []));

    /// <returns>The revision.</returns>
    private async ValueTask<long> ProclaimAsync(LeaderKey leader, ByteString value, Call call)
    {
        var put = await access.PermitAsync(IfSame(leader, Put(leader, value)), call);
        var result = await store.ExecuteAsync(put, call.Cancellation);
        return result.Succeeded ? result.Revision : throw NotLeader();
    }
}
