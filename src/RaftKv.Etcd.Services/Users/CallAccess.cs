using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Users;

/// <summary>
/// Applies <see cref="Access"/> to callers of the etcd API, as <see cref="ClerkAccess"/> does to Clerks.
/// </summary>
internal sealed class CallAccess(Store store, UserRules rules)
{
    /// <summary>Checks that the caller may make a request.</summary>
    /// <returns>The request, which checks its leases again in one step with its write once all members can.</returns>
    /// <exception cref="EtcdException">The caller may not.</exception>
    public async ValueTask<KvRequest> PermitAsync(KvRequest request, Call call)
    {
        call.PermittedAt = rules.Version;
        if (call.Access is not { } access)
            return request;
        access.Require(request);
        await RequireLeasesAsync(request, request.Leases.Distinct(), call);
        return access.Restrict(request);
    }

    /// <summary>
    /// Checks a read again when it has its result. A member that lagged has caught up for it, so the result may be
    /// newer than the end of the permission.
    /// </summary>
    /// <exception cref="EtcdException">The caller may not make the request any more.</exception>
    public void Confirm(KvRequest request, Call call)
    {
        if (request.IsReadOnly && call.PermittedAt != 0 && call.PermittedAt != rules.Version)
            call.Access?.Require(request);
    }

    /// <summary>
    /// Whether the caller of an open stream may still read a range. Its user counts, not its login: a new password or
    /// the expiry of its token ends no stream.
    /// </summary>
    public bool MayStillRead(KvScan range, Call call)
    {
        if (rules.Current is not { Enabled: true })
            return true;
        // A stream from before authentication was turned on has no user yet.
        var name = call.User ?? (store.Limits.CertificatesLogIn ? call.CertificateName : null);
        return rules.AccessOf(name)?.MayRead(range) == true;
    }

    /// <inheritdoc cref="UserRules.OnChange"/>
    public IDisposable OnChange(Action listener) => rules.OnChange(listener);

    /// <summary>Checks the keys of leases. This member may lag, so it reads them linearizably.</summary>
    /// <exception cref="EtcdException">The caller may not use one of the leases in this way.</exception>
    public async ValueTask RequireLeasesAsync(KvRequest request, IEnumerable<long> leases, Call call)
    {
        if (call.Access is not { IsAdministrator: false } access || !leases.Any())
            return;
        await store.Reads.PassBarrierAsync(call.Cancellation);
        var share = store.Server.Turns.Reads;
        foreach (var id in leases)
        {
            await store.NextSliceAsync(share, call);
            using var slice = share.BeginSlice();
            store.Server.Turns.Add(1);
            if (!access.MayUseLease(request, id, store.Server.StateMachine.State.Leases))
                throw Access.Denied();
        }
    }
}
