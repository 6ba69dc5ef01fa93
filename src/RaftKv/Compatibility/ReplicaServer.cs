using System.ComponentModel;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Starts a <see cref="RaftNode"/> with one group.</summary>
[Obsolete("Use RaftNode."), EditorBrowsable(EditorBrowsableState.Never)]
public static class ReplicaServer
{
    /// <summary>Founds a cluster; see <see cref="RaftNode.FoundAsync"/>.</summary>
    public static Task FoundAsync(
        string clusterId, NodeId self, Configuration founders, StorageOptions storage, IDisk disk) =>
        RaftNode.FoundAsync(clusterId, self, founders, storage, disk);

    /// <summary>Listens at an address, recovers from the disk and starts to participate.</summary>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    /// <exception cref="IOException">
    /// The disk cannot be read, is damaged or belongs to another node, or the address cannot be bound.
    /// </exception>
    public static async Task<ReplicaServer<TResult>> StartAsync<TResult>(
        string clusterId, string address, ReplicaOptions options, StorageOptions storage, NodePlatform platform,
        IStateMachine<TResult> machine, ReplicaObserver? observer = null, RpcOptions? rpc = null)
    {
        var node = new RaftNode(
            new RaftNodeOptions
            {
                ClusterId = clusterId,
                Id = options.Raft.Id,
                Address = address,
                Storage = storage,
                Rpc = rpc ?? new RpcOptions(),
            },
            platform);
        try
        {
            return new(node, await node.StartGroupAsync(GroupId.First, options, machine, observer));
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }
}

/// <summary>A <see cref="RaftNode"/> with one group. Use it on its loop only.</summary>
[Obsolete("Use RaftNode and the Replica that it starts."), EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ReplicaServer<TResult> : IDisposable
{
    private readonly RaftNode _node;

    internal ReplicaServer(RaftNode node, Replica<TResult> replica) => (_node, Replica) = (node, replica);

    /// <summary>The replica of the group.</summary>
    public Replica<TResult> Replica { get; }

    /// <inheritdoc cref="Replica{TResult}.ProposeAsync"/>
    public Task<ProposalOutcome<TResult>> ProposeAsync(ReadOnlyMemory<byte> command) => Replica.ProposeAsync(command);

    /// <inheritdoc cref="Replica{TResult}.QueryAsync"/>
    public Task<(ReadOutcome Outcome, TResult? Answer)> QueryAsync(ReadOnlyMemory<byte> query) =>
        Replica.QueryAsync(query);

    /// <inheritdoc cref="RaftNode.Dispose"/>
    public void Dispose() => _node.Dispose();
}
