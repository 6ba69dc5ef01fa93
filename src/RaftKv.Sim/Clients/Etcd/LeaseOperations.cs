using RaftKv.Etcd.Protocol;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>The calls of the service Lease.</summary>
internal sealed class LeaseOperations(Operation operation)
{
    public Task RunAsync() => operation.Choose(12) switch
    {
        < 5 => GrantAsync(),
        < 7 => operation.CallAsync(new LeaseTimeToLiveRequest { ID = Any(), Keys = operation.OneIn(2) }),
        7 => operation.CallAsync(new LeaseRevokeRequest { ID = operation.OneIn(10) ? 0 : Any() }),
        8 => operation.CallAsync(new LeaseLeasesRequest()),
        _ => operation.InBackground(Activity.Renewals, RenewAsync),
    };

    /// <summary>Grants a lease of a few seconds.</summary>
    /// <returns>Its id; 0 if the client has not learnt one.</returns>
    public async Task<long> GrantAsync()
    {
        var request = new LeaseGrantRequest
        {
            TTL = operation.OneIn(50) ? long.MaxValue : operation.Pick(0, 2, 2, 3),
            ID = operation.OneIn(2) ? 0 : operation.OneIn(6) ? Chosen() : operation.OwnLeaseId,
        };
        var call = await operation.CallAsync(request);
        if (call.IsUnknown && request.ID != 0)
            operation.Notes.Leases.Add(request.ID);
        return (call.Response as LeaseGrantResponse)?.ID ?? request.ID;
    }

    /// <summary>An id that a client has chosen before. Its lease may still exist.</summary>
    private long Chosen() => operation.Notes.Calls.Select(call => call.Request).OfType<LeaseGrantRequest>()
        .LastOrDefault(grant => grant.ID != 0)?.ID ?? 0;

    private long Any() =>
        operation.Recent(operation.Notes.Leases, 6) is not 0 and var id && !operation.OneIn(20)
            ? id
            : operation.OwnLeaseId;

    /// <summary>Renews leases on one stream, in bursts. Half of the streams are closed properly.</summary>
    private async Task RenewAsync()
    {
        var stream = operation.Open(new LeaseKeepAliveRequest { ID = Any() }, await operation.LogInAsync());
        Read(stream);
        for (var left = operation.Choose(6); left > 0 && !operation.Notes.HaveFaultsEnded; left--)
        {
            if (operation.OneIn(2))
                await operation.PauseAsync(1);
            stream.Send(new LeaseKeepAliveRequest { ID = Any() });
        }

        if (operation.OneIn(2))
            stream.Send(null);
        await operation.Client.EndAsync(stream, operation.Client.ElectionTimeout);
    }

    private static async void Read(ClientCall stream)
    {
        while (await stream.ReadAsync() is not null)
        {
        }
    }
}
