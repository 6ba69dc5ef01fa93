using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>The connections of all shards' Clerks. They share one to each server, and the last one closes it.</summary>
/// <param name="open">Opens a connection to an address.</param>
internal sealed class ShardConnections(Func<string, RpcChannel> open)
{
    private readonly Dictionary<string, (RpcChannel Connection, int Users)> _connections = [];

    /// <summary>Creates a channel to a shard on a server.</summary>
    public IKvChannel To(string address, GroupId shard)
    {
        var (connection, users) = _connections.TryGetValue(address, out var known) ? known : (open(address), 0);
        _connections[address] = (connection, users + 1);
        return new Channel(this, address, connection, shard);
    }

    private void Release(string address)
    {
        var (connection, users) = _connections[address];
        _connections[address] = (connection, users - 1);
        if (users > 1)
            return;
        _connections.Remove(address);
        connection.Dispose();
    }

    private sealed class Channel(ShardConnections owner, string address, RpcChannel connection, GroupId shard)
        : IKvChannel
    {
        public bool IsOpen => connection.IsOpen;

        public TimeSpan TimeToOpen => connection.TimeToOpen;

        public Task<RpcResult> CallAsync(KvCommand command, CallTimeout timeout, CancellationToken cancellationToken) =>
            connection.CallAsync(shard, command, timeout, cancellationToken);

        public Task<RpcResult> CallAsync(
            AdministrationRequest request, CallTimeout timeout, CancellationToken cancellationToken) =>
            connection.CallAsync(shard, request, timeout, cancellationToken);

        public bool CarriesBulkTo(string member, TimeSpan within) => connection.CarriesBulkTo(member, within);

        public void AbandonCommands() => connection.AbandonCommands(shard);

        public void Dispose() => owner.Release(address);
    }
}
