using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Users;

/// <summary>
/// Applies <see cref="Access"/> to callers of the etcd API, as <see cref="ClerkAccess"/> does to Clerks.
/// </summary>
internal sealed class CallAccess(Store store)
{
    /// <summary>Checks that the caller may make a request.</summary>
    /// <returns>The request, which checks its leases again in one step with its write once all members can.</returns>
    /// <exception cref="EtcdException">The caller may not.</exception>
    public async ValueTask<KvRequest> PermitAsync(KvRequest request, Call call)
    {
        if (call.Access is not { } access)
            return request;
        access.Require(request);
        await RequireLeasesAsync(request, request.Leases.Distinct(), call);
        return access.Restrict(request);
    }

    /// <summary>Checks the keys of leases. This member may lag, so it reads them linearizably.</summary>
    /// <exception cref="EtcdException">The caller may not use one of the leases in this way.</exception>
    public async ValueTask RequireLeasesAsync(KvRequest request, IEnumerable<long> leases, Call call)
    {
        if (call.Access is not { IsAdministrator: false } access)
            return;
        foreach (var id in leases)
        {
            var read = await store.ExecuteAsync(KvRequest.ReadLeases(id), call.Cancellation);
            access.RequireLease(request, read.Leases!.SelectMany(lease => lease.Keys));
        }
    }
}
