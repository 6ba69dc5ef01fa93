using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>Lease</c>: keys that end with their owner.</summary>
internal sealed class LeaseService(Store store, CallAccess access, CancellationToken ended)
{
    /// <summary>The shortest and the longest time to live in seconds, as in etcd with its default options.</summary>
    private const long MinTtl = 2;
    private const long MaxTtl = 9_000_000_000;

    private readonly Renewals _renewals = new(store, ended);
    private readonly RenewalPatience _patience = new(store);
    private readonly RenewalBudget _budget = new(store.Node.Memory, store.Limits.RenewalsAtATime);

    public IEnumerable<Method> Methods => Method.AtLeader(
        Method.Unary("/etcdserverpb.Lease/LeaseGrant", "lease/grant", LeaseGrantRequest.Parser, Method.ForEveryUser,
            GrantAsync),
        Method.Unary(
            "/etcdserverpb.Lease/LeaseRevoke", "lease/revoke kv/lease/revoke", LeaseRevokeRequest.Parser,
            Method.ForEveryUser, RevokeAsync),
        Method.Stream("/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", LeaseKeepAliveRequest.Parser,
            KeepAliveAsync) with
        { Needs = MemberNeed.Renewals },
        Method.Unary(
            "/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive kv/lease/timetolive",
            LeaseTimeToLiveRequest.Parser, Method.ForEveryUser, TimeToLiveAsync) with
        { ReservesFirst = false },
        Method.Unary(
            "/etcdserverpb.Lease/LeaseLeases", "lease/leases kv/lease/leases", LeaseLeasesRequest.Parser,
            Method.ForEveryUser, ListAsync));

    /// <summary>Grants a lease.</summary>
    /// <param name="seconds">The time to live.</param>
    /// <param name="id">Its id; 0: the store chooses one.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async ValueTask<(KvLease Lease, long Revision)> GrantAsync(
        long seconds, long id, CancellationToken cancellationToken)
    {
        if (seconds > MaxTtl)
            throw EtcdException.Of(GrpcStatus.OutOfRange, "too large lease TTL");
        var time = TimeSpan.FromSeconds(Math.Max(seconds, MinTtl));
        var began = store.Platform.Time.GetTimestamp();
        _renewals.SendDeferred();
        var result = await store.ExecuteAsync(KvRequest.GrantLease(time, id), cancellationToken);
        var lease = result.Leases![0];
        _renewals.RenewIfLate(lease.Id, time, began);
        return (lease, result.Revision);
    }

    private static long Seconds(TimeSpan time) => (long)time.TotalSeconds;

    /// <summary>The result for the id 0, which no lease can have.</summary>
    private KvResult None() => new(KvStatus.Ok) { Revision = store.Revision };

    private async ValueTask<LeaseGrantResponse> GrantAsync(LeaseGrantRequest request, Call call)
    {
        var (lease, revision) = await GrantAsync(request.TTL, request.ID, call.Cancellation);
        return new LeaseGrantResponse { Header = store.Header(revision), ID = lease.Id, TTL = Seconds(lease.Ttl) };
    }

    private async ValueTask<LeaseRevokeResponse> RevokeAsync(LeaseRevokeRequest request, Call call)
    {
        if (request.ID == 0)
            throw Failures.LeaseNotFound();
        var revoke = await access.PermitAsync(KvRequest.RevokeLease(request.ID), call);
        var result = await store.ExecuteAsync(revoke, call.Cancellation);
        return result.Succeeded
            ? new LeaseRevokeResponse { Header = store.Header(result.Revision) }
            : throw Failures.LeaseNotFound();
    }

    /// <summary>Begins renewals without waiting for earlier ones, so they share flushes. Answers in order.</summary>
    private async Task KeepAliveAsync(Call call)
    {
        // Null stands for the end of the requests. The budget bounds this queue.
        var renewals = new Handoff<Task<LeaseKeepAliveResponse>?>(int.MaxValue);
        using var share = _budget.Open();
        using var deadlines = new RenewalDeadlines(store, call);
        await call.RunDuplexAsync(ReceiveAsync, SendAsync);

        async Task ReceiveAsync()
        {
            while (await call.ReadAsync(LeaseKeepAliveRequest.Parser) is { } request)
            {
                share.Add();
                deadlines.Add(request.ID);
                await renewals.AddAsync(RenewAsync(request.ID, call), call.Cancellation);
                await share.WaitForRoomAsync(call.Cancellation);
            }

            await renewals.AddAsync(null, call.Cancellation);
        }

        async Task SendAsync()
        {
            while (true)
            {
                while (renewals.Count == 0)
                {
                    if (!await renewals.Added.TryWaitAsync(call.Cancellation))
                        return;
                }

                if (renewals.Take() is not { } renewal)
                    return;
                call.Write(await renewal);
                var answered = 1;
                for (; renewals.Count > 0 && renewals.Peek() is { IsCompletedSuccessfully: true }; answered++)
                    call.Write(await renewals.Take()!);
                deadlines.Remove(answered);
                if (!await call.TryFlushAsync())
                    return;
                share.Remove(answered);
            }
        }
    }

    private async Task<LeaseKeepAliveResponse> RenewAsync(long id, Call call)
    {
        // The stream may be older than the member's fault. Its earlier renewals are answered first.
        await store.Mover.RequireAsync(MemberNeed.Leader, call);
        var renew = await access.PermitAsync(KvRequest.RenewLease(id), call);
        var (revision, ttl) = id != 0
            ? await _renewals.RenewAsync(renew, _patience.Allows(call.Connection), call.Cancellation)
            : new Renewals.Outcome(store.Revision, TimeSpan.Zero);
        call.Connection.RenewedAt = store.Platform.Time.GetTimestamp();
        return new LeaseKeepAliveResponse { Header = store.Header(revision), ID = id, TTL = Seconds(ttl) };
    }

    private async ValueTask<LeaseTimeToLiveResponse> TimeToLiveAsync(LeaseTimeToLiveRequest request, Call call)
    {
        if (request.Keys)
            await call.ReserveAsync(AnswerSize.Unknown);
        var read = KvRequest.ReadLeases(request.ID);
        var result = request.ID != 0 ? await store.ExecuteAsync(read, call.Cancellation) : None();
        var response = new LeaseTimeToLiveResponse
        {
            Header = store.Header(result.Revision),
            ID = request.ID,
            TTL = -1,
        };
        if (result.Leases is not [var lease])
            return response;
        (response.TTL, response.GrantedTTL) = (Seconds(lease.Remaining), Seconds(lease.Ttl));
        var user = call.Access;
        await store.ForEachAsync(request.Keys ? lease.Keys : [], Show, call);
        return response;

        void Show(KvKey key)
        {
            if (user?.MayRead(KvScan.Of(key)) == false)
                throw EtcdException.Denied();
            response.Keys.Add(UnsafeByteOperations.UnsafeWrap(key.Bytes));
        }
    }

    private async ValueTask<LeaseLeasesResponse> ListAsync(LeaseLeasesRequest request, Call call)
    {
        var list = KvRequest.ReadLeases();
        var result = await store.ExecuteAsync(list, call.Cancellation);
        await access.RequireLeasesAsync(list, result.Leases!.Select(lease => lease.Id), call);
        var response = new LeaseLeasesResponse { Header = store.Header(result.Revision) };
        // As in etcd, the lease that expires next comes first.
        var leases = result.Leases!;
        var byEnd = new PriorityQueue<long, (TimeSpan Remaining, long Id)>(leases.Count);
        await store.ForEachAsync(leases, lease => byEnd.Enqueue(lease.Id, (lease.Remaining, lease.Id)), call);
        response.Leases.Capacity = leases.Count;
        await store.ForEachAsync(leases, _ => response.Leases.Add(new LeaseStatus { ID = byEnd.Dequeue() }), call);
        return response;
    }
}
