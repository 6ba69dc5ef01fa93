using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Etcd;

/// <summary>
/// The users and roles that etcd's <c>Auth</c> service manages, for clients with RaftKv's own protocol.
/// </summary>
public static class EtcdUsers
{
    /// <summary>
    /// Applies the users and roles of a store to all clients of its node, instead of <see cref="RaftNode.Access"/>.
    /// The name in a client's certificate is its user. Call it on the node's loop. The users of group 0 apply without
    /// this call, and so do those of each store to its own clients.
    /// </summary>
    public static void Apply(KvServer server, NodePlatform platform)
    {
        server.Node.Access = null;
        server.GuardNode();
    }
}
