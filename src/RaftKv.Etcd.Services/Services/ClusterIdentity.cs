using System.Globalization;
using System.IO.Hashing;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The ids of the cluster and its members for etcd's clients: 64 bits and not zero. They are hashes of the cluster's
/// name and the node's id. A restored or recovered cluster has another id than the one whose data it has.
/// </summary>
internal sealed class ClusterIdentity
{
    private readonly string _name;
    private bool _isKnown;

    /// <param name="name">The cluster's name.</param>
    /// <param name="server">This member's server.</param>
    public ClusterIdentity(string name, KvServer server)
    {
        (_name, Cluster, Self) = (name, Hash(name, 0), Hash(name, server.Replica.Raft.Id.Value));
        Learn(server);
        if (_isKnown)
            return;
        // A blank node learns its cluster with its first data.
        server.StateMachine.Applied += (_, _, _) => Learn(server);
        server.StateMachine.Restored += () => Learn(server);
    }

    /// <summary>The id of the cluster.</summary>
    public ulong Cluster { get; private set; }

    /// <summary>The id of this member.</summary>
    public ulong Self { get; }

    /// <summary>The id of a node; 0 for <see cref="NodeId.None"/>.</summary>
    public ulong Of(NodeId node) => node == NodeId.None ? 0 : Hash(_name, node.Value);

    private static ulong Hash(string name, int node) => XxHash3.HashToUInt64(
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{name}/{node}"))) | 1;

    private void Learn(KvServer server)
    {
        if (_isKnown)
            return;
        var members = server.Replica.Raft.Configuration;
        _isKnown = members.Members.Count > 0;
        // Clusters that were founded with etcd's flags all have the same name.
        if (members.IsRestored || members.HasNotes)
            Cluster = members.Founding;
    }
}
