namespace RaftKv.Rpc;

/// <summary>
/// Keeps a client in the cluster of its endpoints. Servers name further addresses, which another cluster of the same
/// name may have taken over. The endpoints are believed anew on each connection, so the client follows a restore.
/// </summary>
internal sealed class EndpointTrust(IReadOnlyList<string> endpoints)
{
    private ulong _founding;

    /// <summary>The fingerprint that the server at an address must have; 0: any.</summary>
    public ulong ExpectedAt(string address) => endpoints.Contains(address) ? 0 : _founding;

    /// <summary>Takes the fingerprint of a welcome; 0: the server has named none.</summary>
    public void Learn(string address, ulong founding)
    {
        if (founding != 0 && endpoints.Contains(address))
            _founding = founding;
    }
}
