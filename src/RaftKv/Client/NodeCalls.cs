using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Client;

/// <summary>Calls single nodes without retries, over one connection for all groups. Use it on the loop.</summary>
internal sealed class NodeCalls(NodePlatform platform, ClerkOptions options) : IDisposable
{
    private readonly SortedDictionary<string, RpcChannel> _channels = new(StringComparer.Ordinal);
    private bool _isDisposed;

    /// <summary>The options of the Clerk.</summary>
    public ClerkOptions Options => options;

    /// <returns><see langword="null"/> unless that very node answers, and runs the group.</returns>
    public async Task<ServerStatus?> AskStatusAsync(ShardNode node, GroupId group, CancellationToken cancellationToken)
    {
        var result = await ChannelTo(node)
            .CallAsync(group, new StatusRequest(), options.AttemptTimeout, cancellationToken);
        return result.Reply?.Server is { IsStarting: false } status && ReplicaId.NodeOf(status.Id).Value == node.Id
            ? status
            : null;
    }

    /// <summary>Sends any bytes to a service of a node, and returns those of its answer.</summary>
    public Task<RpcResult> AskAsync(ShardNode node, Route route, ReadOnlyMemory<byte> request) =>
        ChannelTo(node).CallAsync(route, request, options.AttemptTimeout, CancellationToken.None);

    /// <summary>Sends a request whose answer does not matter.</summary>
    public void Tell(ShardNode node, Route route, ReadOnlyMemory<byte> request) =>
        _ = ChannelTo(node).CallAsync(route, request, options.OperationTimeout, CancellationToken.None);

    /// <summary>Closes the connections to all other addresses.</summary>
    public void KeepOnly(IEnumerable<string> addresses)
    {
        foreach (var address in _channels.Keys.Except(addresses).ToArray())
        {
            if (_channels.Remove(address, out var channel))
                channel.Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        KeepOnly([]);
    }

    private RpcChannel ChannelTo(ShardNode node)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (!_channels.TryGetValue(node.Address, out var channel))
        {
            channel = new RpcChannel(platform, options.CreateIdentity(), node.Address, NodeId.None, options.Rpc);
            _channels.Add(node.Address, channel);
        }

        return channel;
    }
}
