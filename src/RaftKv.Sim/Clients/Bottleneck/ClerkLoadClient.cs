using RaftKv.Client;

namespace RaftKv.Sim.Clients;

/// <summary>Clerks that the writers share. The first one also holds the lease.</summary>
internal sealed class ClerkLoadClient(IReadOnlyList<Clerk> clerks) : ILoadClient
{
    public async Task<bool> PutAsync(int writer, byte[] value)
    {
        try
        {
            await clerks[writer % clerks.Count].PutAsync($"k{writer}", value);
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
