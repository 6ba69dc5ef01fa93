using RaftKv.Consensus;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Settings of a <see cref="RaftNode"/>. Each group has its own <see cref="ReplicaOptions"/>.</summary>
public sealed record RaftNodeOptions
{
    /// <summary>The cluster's name. Nodes and clients of other clusters are refused.</summary>
    public required string ClusterId { get; init; }

    /// <summary>The node's id. It is the same in all groups.</summary>
    public required NodeId Id { get; init; }

    /// <summary>The host and port at which other nodes and clients reach the node.</summary>
    public required string Address { get; init; }

    /// <summary>
    /// The host and port on which the node listens, for example behind NAT. Default: <see cref="Address"/>.
    /// </summary>
    public string? ListenAddress { get; init; }

    /// <summary>Settings of the log and snapshots.</summary>
    public StorageOptions Storage { get; init; } = new();

    /// <summary>Settings of connections.</summary>
    public RpcOptions Rpc { get; init; } = new();

    /// <summary>
    /// Whether nodes that lead many groups let other nodes lead some of them. Default: yes. A transfer stops the writes
    /// of a group for about a round trip.
    /// </summary>
    public bool SpreadLeaders { get; init; } = true;

    /// <summary>
    /// Whether nodes can leave a group and join it again, as shards need it. Then the last three digits of a replica's
    /// id are the id of its node. All nodes of a cluster must have the same setting.
    /// </summary>
    public bool NodesReturn { get; init; }

    /// <summary>The settings and commands that a message about lost data names.</summary>
    internal MemberAdvice Advice { get; init; } = MemberAdvice.ForProgram;

    /// <summary>The protocol versions that the node supports. Tests run the last release in this way.</summary>
    internal ProtocolVersions Versions { get; init; } = ProtocolVersions.Supported;

    /// <summary>The newest format that the node records. Tests write the logs of older formats in this way.</summary>
    internal int NewestFormat { get; init; } = KeyValue.RecordedFormat.Newest;

    /// <summary>The rights of a class's clients; <see langword="null"/> allows everything.</summary>
    internal ClassPermissions? Permissions { get; init; }

    /// <summary>The account of a node that owns its heap; <see langword="null"/>: the platform's budget.</summary>
    internal MemoryAccount? Memory { get; init; }

    /// <inheritdoc cref="RpcIdentity.HasOwnStateMachine"/>
    internal bool? HasOwnStateMachine { get; init; }

    /// <summary>The node of a replica.</summary>
    internal NodeId NodeOf(NodeId replica) => NodesReturn ? ReplicaId.NodeOf(replica) : replica;

    /// <summary>The number under which this node stores the data of a replica.</summary>
    internal GroupId StoredAs(GroupId group, NodeId replica) =>
        NodesReturn ? ReplicaId.StoredAs(group, replica) : group;

    /// <summary>Checks the settings.</summary>
    /// <exception cref="ArgumentException">A setting is out of range; the message names it.</exception>
    public void Validate()
    {
        if (string.IsNullOrWhiteSpace(ClusterId))
            throw new ArgumentException("ClusterId must not be empty.");
        if (string.IsNullOrWhiteSpace(Address))
            throw new ArgumentException("Address must not be empty.");
        if (NodesReturn && Id.Value >= ReplicaId.Limit)
            throw new ArgumentException(
                $"In a cluster with shards, the ids of nodes are below {ReplicaId.Limit}, but this node is {Id}.");
        Storage.Validate();
        Rpc.Validate();
        Rpc.RequireFitInMessage(Storage.SnapshotChunkBytes, nameof(Storage.SnapshotChunkBytes));
    }

    /// <summary>Checks the settings of a group, and that they fit this node.</summary>
    internal void ValidateGroup(GroupId group, ReplicaOptions options)
    {
        options.Validate();
        Rpc.RequireFitInMessage(options.Raft.MaxAppendBytes, nameof(options.Raft.MaxAppendBytes));
        if (group.Value < 0)
            throw new ArgumentException($"The number of a group must not be negative, but is {group.Value}.");
        if (NodeOf(options.Raft.Id) != Id)
            throw new ArgumentException($"Raft.Id is {options.Raft.Id}, but the node is {Id}.");
    }
}
