using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Clients;

/// <summary>Clerks that the writers share. The first one also holds the lease.</summary>
internal sealed class ClerkLoadClient(IReadOnlyList<Clerk> clerks, LoadHistory history) : ILoadClient
{
    public async Task<bool> PutAsync(int writer, int bytes, long lease = 0)
    {
        var value = history.BeginPut(bytes);
        try
        {
            var put = KvRequest.Put($"k{writer}", value) with { Lease = lease };
            var result = await clerks[writer % clerks.Count].ExecuteAsync(put);
            history.Acknowledged(value, result.Revision);
            return true;
        }
        catch (ClerkException failure)
        {
            if (failure is not ClerkOutcomeUnknownException)
                history.Refused(value);
            return false;
        }
    }

    public async Task<bool> ReadAsync()
    {
        var seenBefore = history.SeenRevision;
        try
        {
            var result = await clerks[0].ExecuteAsync(KvRequest.Scan(KvScan.Of("absent")));
            history.Read(seenBefore, result.Revision);
            return true;
        }
        catch (ClerkException)
        {
            return false;
        }
    }

    public async Task<bool> RenewAsync(long lease)
    {
        try
        {
            return await clerks[0].KeepLeaseAsync(lease) is not null;
        }
        catch (ClerkException)
        {
            return false;
        }
    }
}
