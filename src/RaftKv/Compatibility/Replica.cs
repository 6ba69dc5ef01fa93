using System.ComponentModel;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Starts a replica without a node. The program carries its messages.</summary>
[Obsolete("Use RaftNode.StartGroupAsync."), EditorBrowsable(EditorBrowsableState.Never)]
public static class Replica
{
    /// <summary>Recovers the durable state, restores the state machine and starts to participate.</summary>
    /// <exception cref="IOException">
    /// The disk cannot be read, is damaged, belongs to another node or cluster, or is unexpectedly empty.
    /// </exception>
    public static async Task<Replica<TResult>> StartAsync<TResult>(
        ReplicaOptions options, StorageOptions storage, StorageIdentity identity, NodePlatform platform,
        IStateMachine<TResult> machine, SendToPeer send, ReplicaObserver? observer = null)
    {
        options.Validate();
        var recovered = await Persister.OpenAsync(platform.Disk, storage, identity, options.FirstStart);
        return await ReplicaStart.RunAsync(
            $"{identity.Node}", options, recovered, platform, new LoopMachine<TResult>(machine), new TurnMemory(),
            new(send), observer);
    }
}
