namespace RaftKv.Rpc;

/// <summary>
/// Further connections to a server, for the long polls that exceed their share of the first one. A server limits the
/// requests of each connection, and a request that waits must not use up that limit for those that work.
/// </summary>
/// <param name="requestsInFlight">The most requests of a connection.</param>
/// <param name="maxChannels">The most further connections.</param>
/// <param name="open">Creates a channel to the server.</param>
internal sealed class PollChannels(int requestsInFlight, int maxChannels, Func<RpcChannel> open) : IDisposable
{
    private readonly List<RpcChannel> _channels = [];

    /// <summary>The long polls that may share the first connection with other requests.</summary>
    public int ShareOfFirst => requestsInFlight / 8;

    /// <summary>The most long polls at one server.</summary>
    public long Limit => ShareOfFirst + ((long)maxChannels * requestsInFlight);

    /// <summary>A channel that can take another long poll; <see langword="null"/> if all are full.</summary>
    public RpcChannel? FindFree()
    {
        // Closing the connection is the only way to end the long polls that their callers have cancelled.
        while (_channels.Find(channel => channel.Calls == 0 && IsFull(channel)) is { } abandoned)
        {
            _channels.Remove(abandoned);
            abandoned.Dispose();
        }

        if (_channels.Find(channel => !IsFull(channel)) is { } free)
            return free;
        if (_channels.Count == maxChannels)
            return null;
        _channels.Add(open());
        return _channels[^1];
    }

    /// <summary>The channels that exist now. A call that ends may change the list.</summary>
    public RpcChannel[] All() => [.. _channels];

    public void Dispose() => Array.ForEach(All(), channel => channel.Dispose());

    private bool IsFull(RpcChannel channel) => Math.Max(channel.LongPolls, channel.Calls) >= requestsInFlight;
}
