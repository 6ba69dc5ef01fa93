using RaftKv.Client;

namespace RaftKv.Sim.Clients;

/// <summary>Clerks that the writers share, and another one that holds a lease.</summary>
internal sealed class ClerkLoadClient(IReadOnlyList<Clerk> writers, Clerk holder) : ILoadClient
{
    public async Task<bool> PutAsync(int writer, byte[] value)
    {
        try
        {
            await writers[writer % writers.Count].PutAsync($"k{writer}", value);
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
            return await holder.KeepLeaseAsync(lease) is not null;
        }
        catch (ClerkException)
        {
            return false;
        }
    }
}
