namespace RaftKv.Client;

/// <summary>
/// Keeps the endpoints of a shard's Clerk up to date. While a call waits, the shard may move to nodes that the map did
/// not have when the call began.
/// </summary>
internal sealed class ShardFinder
{
    private readonly Clerk _store;
    private readonly Clerk _shard;
    private bool _isAsking;

    private ShardFinder(Clerk store, ShardMap map, int shard)
    {
        _store = store;
        _shard = store.For(ShardMap.GroupOf(store.Group, shard), [.. map.Addresses], AskForMap);
    }

    /// <summary>Creates a Clerk that follows a shard. The caller disposes it.</summary>
    public static Clerk ClerkOf(Clerk store, ShardMap map, int shard) => new ShardFinder(store, map, shard)._shard;

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void AskForMap()
    {
        if (_isAsking)
            return;
        _isAsking = true;
        try
        {
            if (await _store.GetShardMapAsync() is { } map)
                _shard.TryServers([.. map.Addresses]);
        }
        catch (Exception failure) when (failure is ClerkException or ObjectDisposedException)
        {
            // The next round asks again.
        }

        _isAsking = false;
    }
}
