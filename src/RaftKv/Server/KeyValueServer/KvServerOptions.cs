using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>Settings of a <see cref="KvServer"/>.</summary>
public sealed record KvServerOptions
{
    /// <summary>The cluster's name. Nodes and clients of other clusters are refused.</summary>
    public required string ClusterId { get; init; }

    /// <summary>The host and port at which peers and clients reach this server.</summary>
    public required string Address { get; init; }

    /// <summary>See <see cref="RaftNodeOptions.ListenAddress"/>.</summary>
    public string? ListenAddress { get; init; }

    /// <summary>Settings of this replica.</summary>
    public required ReplicaOptions Replica { get; init; }

    /// <summary>Settings of the log and snapshots.</summary>
    public StorageOptions Storage { get; init; } = new();

    /// <summary>Settings of the store, and limits for clients.</summary>
    public KvOptions KeyValue { get; init; } = new();

    /// <summary>Settings of connections.</summary>
    public RpcOptions Rpc { get; init; } = new();

    /// <summary>See <see cref="RaftNodeOptions.NodesReturn"/>.</summary>
    public bool NodesReturn { get; init; }

    /// <summary>See <see cref="RaftNodeOptions.Advice"/>.</summary>
    internal MemberAdvice Advice { get; init; } = MemberAdvice.ForProgram;

    /// <summary>See <see cref="RaftNodeOptions.Versions"/>.</summary>
    internal ProtocolVersions Versions { get; init; } = ProtocolVersions.Supported;

    /// <summary>See <see cref="RaftNodeOptions.NewestFormat"/>.</summary>
    internal int NewestFormat { get; init; } = RecordedFormat.Newest;

    /// <summary>See <see cref="RaftNodeOptions.Permissions"/>.</summary>
    internal ClassPermissions? Permissions { get; init; }

    /// <summary>The settings of the node without its store.</summary>
    internal RaftNodeOptions Node => new()
    {
        ClusterId = ClusterId,
        Id = Replica.Raft.Id,
        Address = Address,
        ListenAddress = ListenAddress,
        Storage = Storage,
        Rpc = Rpc,
        NodesReturn = NodesReturn,
        Advice = Advice,
        Versions = Versions,
        NewestFormat = NewestFormat,
        Permissions = Permissions,
        Memory = KeyValue.Memory,
    };

    /// <summary>Checks the settings.</summary>
    /// <exception cref="ArgumentException">A setting is out of range; the message names it.</exception>
    public void Validate()
    {
        Node.Validate();
        Replica.Validate();
        KeyValue.Validate();
        if (Replica.FirstStart.Configuration is { } founding
            && founding.Find(Replica.Raft.Id)?.Address != Address)
            throw new ArgumentException(
                $"Only its members can create a cluster; {founding} does not contain {Replica.Raft.Id} at {Address}.");
        Rpc.RequireFitInMessage(
            Replica.Raft.MaxAppendBytes + KeyValue.Limits.LargestBytes + (32L * KeyValue.Limits.LargestCount),
            $"{nameof(Replica.Raft.MaxAppendBytes)} and the largest command or reply");
    }
}
