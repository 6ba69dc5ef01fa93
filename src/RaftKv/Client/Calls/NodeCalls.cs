using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Client;

/// <summary>Calls single nodes without retries, over one connection for all groups. Use it on the loop.</summary>
internal sealed class NodeCalls(NodePlatform platform, ClerkOptions options) : IDisposable
{
    private static readonly KvCommand _readMap = new(KvRequest.Get(ShardMap.Key), default, new(1), new(1))
    {
        Consistency = ReadConsistency.Stale,
    };

    private readonly SortedDictionary<string, RpcChannel> _channels = new(StringComparer.Ordinal);
    private bool _isDisposed;

    /// <summary>The options of the Clerk.</summary>
    public ClerkOptions Options => options;

    /// <returns><see langword="null"/> unless that very node answers, and runs the group.</returns>
    public async Task<ServerStatus?> AskStatusAsync(ShardNode node, GroupId group, CancellationToken cancellationToken)
    {
        var result = await AskStatusAsync(node.Address, group, cancellationToken);
        return result.Reply?.Server is { IsStarting: false } status && ReplicaId.NodeOf(status.Id).Value == node.Id
            ? status
            : null;
    }

    /// <summary>Asks any node at an address for its status in a group.</summary>
    public Task<RpcResult> AskStatusAsync(string address, GroupId group, CancellationToken cancellationToken) =>
        ChannelTo(address).CallAsync(group, new StatusRequest(), options.AttemptTimeout, cancellationToken);

    /// <summary>Reads the map of the shards from a node's own state.</summary>
    public Task<RpcResult> ReadMapAsync(string address, GroupId group, CancellationToken cancellationToken) =>
        ChannelTo(address).CallAsync(group, _readMap, options.AttemptTimeout, cancellationToken);

    /// <summary>Whether a node has started, and lacks the group that every node with shards has.</summary>
    public async Task<bool> IsPlainAsync(string address, CancellationToken cancellationToken)
    {
        var status = await AskStatusAsync(address, GroupId.First, cancellationToken);
        if (status.Reply?.Server is not { IsStarting: false })
            return false;
        var map = await ReadMapAsync(address, ShardMap.ControllerOf(GroupId.First), cancellationToken);
        return map.Outcome == RpcOutcome.Rejected;
    }

    /// <summary>Sends any bytes to a service of a node, and returns those of its answer.</summary>
    public Task<RpcResult> AskAsync(ShardNode node, Route route, ReadOnlyMemory<byte> request) =>
        ChannelTo(node.Address).CallAsync(route, request, options.AttemptTimeout, CancellationToken.None);

    /// <summary>Sends a request whose answer does not matter.</summary>
    public void Tell(ShardNode node, Route route, ReadOnlyMemory<byte> request) =>
        _ = ChannelTo(node.Address).CallAsync(route, request, options.OperationTimeout, CancellationToken.None);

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

    private RpcChannel ChannelTo(string address)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        if (!_channels.TryGetValue(address, out var channel))
        {
            var self = options.CreateIdentity();
            channel = new RpcChannel(platform, self, address, NodeId.None, options.Rpc, options.Group);
            _channels.Add(address, channel);
        }

        return channel;
    }
}
