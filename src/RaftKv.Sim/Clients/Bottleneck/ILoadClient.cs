namespace RaftKv.Sim.Clients;

/// <summary>The calls that load a bottleneck. Each has a deadline. Make them on the clients' loop.</summary>
internal interface ILoadClient
{
    /// <returns>Whether the write was acknowledged.</returns>
    Task<bool> PutAsync(int writer, int bytes, long lease = 0);

    /// <returns>Whether a linearizable read of an absent key was answered.</returns>
    Task<bool> ReadAsync();

    /// <returns>Whether the renewal was answered, and the lease lives.</returns>
    Task<bool> RenewAsync(long lease);
}
