using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// The Clerk's channels: one per known server that it has used, and one for a leader that is not a known server.
/// </summary>
internal sealed class ChannelPool(KnownServers servers, LeaderCache leader, Func<string, IKvChannel> open) : IDisposable
{
    private const int MostChosen = 64;

    private readonly List<(string Address, IKvChannel Channel)> _channels = [];
    private readonly Queue<string> _chosen = [];
    private IKvChannel? _retired;

    /// <summary>
    /// The channel to an address. Opens it if necessary, and then closes channels to servers that are no longer known.
    /// </summary>
    public IKvChannel To(string address) => Find(address) ?? Open(address);

    /// <summary>The channel to a server that a caller has named. It stays open even if it is no known server.</summary>
    public IKvChannel ToChosen(string address)
    {
        if (!_chosen.Contains(address))
            _chosen.Enqueue(address);
        if (_chosen.Count > MostChosen)
            _chosen.Dequeue();
        return To(address);
    }

    /// <summary>The channel to an address; <see langword="null"/> if there is none.</summary>
    public IKvChannel? Find(string address)
    {
        foreach (var known in _channels)
            if (known.Address == address)
                return known.Channel;
        return null;
    }

    /// <summary>
    /// Lets the next call to an address dial again, unless another call has seen to that. The old channel stays open
    /// until the next one is retired, because closing it now would leave the outcome of its writes unknown.
    /// </summary>
    public void Retire(string address, IKvChannel channel)
    {
        if (!_channels.Remove((address, channel)))
            return;
        var former = _retired;
        _retired = channel;
        former?.Dispose();
    }

    public void Dispose()
    {
        _retired?.Dispose();
        _retired = null;
        while (_channels.Count > 0)
            Close(_channels.Count - 1);
    }

    private IKvChannel Open(string address)
    {
        var channel = open(address);
        var useless = _channels.FindAll(known => !IsInUse(known.Address));
        _channels.RemoveAll(useless.Contains);
        _channels.Add((address, channel));
        // Close the old channels last: their calls fail at once and retry, perhaps through the new channel.
        foreach (var former in useless)
            former.Channel.Dispose();
        return _channels.Contains((address, channel)) ? channel : To(address);
    }

    private bool IsInUse(string address) =>
        address == leader.Current || servers.Addresses.Contains(address) || _chosen.Contains(address);

    private void Close(int position)
    {
        var channel = _channels[position].Channel;
        _channels.RemoveAt(position);
        channel.Dispose();
    }
}
