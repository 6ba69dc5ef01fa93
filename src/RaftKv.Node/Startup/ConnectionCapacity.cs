using RaftKv.Etcd;
using RaftKv.Hosting.Sockets;

namespace RaftKv.Node.Startup;

/// <summary>
/// Divides the file handles and the memory between the ports, so that the clients of one port can lock out neither
/// those of the other nor the members.
/// </summary>
/// <param name="Handles">The file handles for all clients.</param>
/// <param name="InMemory">The connections of one port that fit into the memory.</param>
internal readonly record struct ConnectionCapacity(int Handles, int InMemory)
{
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

    /// <summary>The most connections of the node's own port.</summary>
    public int ForNodePort(NodeOptions options) =>
        Math.Clamp(Handles - ForEtcd(options), EtcdOptions.FewestConnections, InMemory);
}
