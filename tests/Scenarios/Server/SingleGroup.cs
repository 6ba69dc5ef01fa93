using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Scenarios.Replicas;

/// <summary>Starts nodes that have one group.</summary>
internal static class SingleGroup
{
    public static Task<Replica<TResult>> StartAsync<TResult>(
        string cluster, string address, ReplicaOptions options, StorageOptions storage, NodePlatform platform,
        IStateMachine<TResult> machine, ReplicaObserver? observer = null, RpcOptions? rpc = null)
    {
        var node = new RaftNode(
            new RaftNodeOptions
            {
                ClusterId = cluster,
                Id = options.Raft.Id,
                Address = address,
                Storage = storage,
                Rpc = rpc ?? new RpcOptions(),
            },
            platform);
        return node.StartGroupAsync(GroupId.First, options, machine, observer);
    }
}
