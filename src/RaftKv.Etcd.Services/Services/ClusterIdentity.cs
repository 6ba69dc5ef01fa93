using System.Globalization;
using System.IO.Hashing;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Startup;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The ids of the cluster and its members for etcd's clients: 64 bits and not zero. They are hashes of the cluster's
/// name and the node's id. A restored or recovered cluster has another id than the one whose data it has.
/// </summary>
/// <param name="name">The cluster's name.</param>
/// <param name="raft">This member's core.</param>
internal sealed class ClusterIdentity(string name, Raft raft)
{
    private readonly ulong _idOfName = Hash(name, 0);
    private (Configuration? Members, ulong Id) _known;

    /// <summary>The id of the cluster.</summary>
    /// <remarks>
    /// Clusters with etcd's flags all have the same name, so they use their fingerprint. A cluster of <c>serve</c> can
    /// change to those flags. The id follows the configuration, so that all members change it together.
    /// </remarks>
    public ulong Cluster
    {
        get
        {
            // Every response asks.
            if (raft.Configuration is var members && !ReferenceEquals(members, _known.Members))
                _known = (members, members.IsRestored || MemberProfile.AreIn(members) ? members.Founding : _idOfName);
            return _known.Id;
        }
    }

    /// <summary>The id of this member.</summary>
    public ulong Self { get; } = Hash(name, raft.Id.Value);

    /// <summary>The id of a node; 0 for <see cref="NodeId.None"/>.</summary>
    public ulong Of(NodeId node) => node == NodeId.None ? 0 : Hash(name, node.Value);

    private static ulong Hash(string name, int node) => XxHash3.HashToUInt64(
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{name}/{node}"))) | 1;
}
