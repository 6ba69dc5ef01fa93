namespace RaftKv.Client;

/// <summary>
/// The server to try next: the last one that responded, the one it named as leader, or the next in turn.
/// </summary>
internal sealed class LeaderCache(KnownServers servers)
{
    private int _turn;

    /// <summary>The address to try.</summary>
    public string Current { get; private set; } = servers.Addresses[0];

    /// <summary>
    /// Leaves the server at <paramref name="from"/>, which did not help, for the leader that it named or the next in
    /// turn. Does nothing if another call has already left it.
    /// </summary>
    public void MoveOn(string from, string? named)
    {
        if (from != Current)
            return;
        var endpoints = servers.Addresses;
        if (named is null || named == from)
        {
            _turn = (_turn + 1) % endpoints.Count;
            Current = endpoints[_turn];
            return;
        }

        // Do not advance the turn. Otherwise two servers that wrongly name each other as leader would keep us for ever.
        Current = named;
    }
}
