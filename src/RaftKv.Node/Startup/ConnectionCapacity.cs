using RaftKv.Etcd;
using RaftKv.Hosting.Sockets;
using RaftKv.Rpc;

namespace RaftKv.Node.Startup;

/// <summary>
/// Divides the file handles and the memory between the ports, so that the clients of one port can lock out neither
/// those of the other nor the members.
/// </summary>
/// <param name="Handles">The file handles for all clients.</param>
/// <param name="InMemory">The connections of one port that fit into the memory.</param>
internal readonly record struct ConnectionCapacity(int Handles, int InMemory)
{
    private static readonly RpcOptions _defaults = new();

    /// <summary>The room in this process.</summary>
    public static ConnectionCapacity OfProcess => new(FileHandles.ForClients, EtcdOptions.ConnectionsInMemory);

    /// <summary>The most connections of the etcd port.</summary>
    public int ForEtcd(NodeOptions options)
    {
        if (options.EtcdPort == 0)
            return 0;
        var wanted = options.EtcdMaxConnections > 0 ? options.EtcdMaxConnections : InMemory;
        return Math.Min(wanted, EtcdOptions.ConnectionsWithin(Handles));
    }

    /// <summary>The settings of the node's own port. A long election time-out says that the network is slow.</summary>
    public RpcOptions ForNodePort(NodeOptions options)
    {
        var elections = 2 * TimeSpan.FromMilliseconds(options.ElectionTimeoutMs);
        return _defaults with
        {
            MaxConnections = Math.Clamp(Handles - ForEtcd(options), EtcdOptions.FewestConnections, InMemory),
            StallTimeout = new TimeSpan(
                Math.Clamp(elections.Ticks, _defaults.StallTimeout.Ticks, _defaults.IdleTimeout.Ticks)),
        };
    }
}
