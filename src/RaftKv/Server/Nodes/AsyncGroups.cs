using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Starts groups with an <see cref="IAsyncStateMachine{TResult}"/> on a node that has no host.</summary>
public static class AsyncGroups
{
    /// <summary>
    /// Clears the state machine, recovers the group from the disk and starts to participate in it.
    /// <see cref="RaftNode.StopGroupAsync"/> waits for the machine's running call, so dispose the machine after that.
    /// </summary>
    /// <param name="node">The node. Call this method on its loop.</param>
    /// <param name="group">The number of the group.</param>
    /// <param name="options">Settings of the replica.</param>
    /// <param name="machine">The group's state machine.</param>
    /// <exception cref="ArgumentException">A setting is out of range, or founders would split the cluster.</exception>
    /// <exception cref="InvalidOperationException">The group is running.</exception>
    /// <exception cref="IOException">See <see cref="RaftNode.StartGroupAsync"/>.</exception>
    public static Task<Replica<TResult>> StartGroupAsync<TResult>(
        this RaftNode node, GroupId group, ReplicaOptions options, IAsyncStateMachine<TResult> machine)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(machine);
        var adapter = new AsyncMachine<TResult>(machine, node.Platform);
        return node.StartOwnedGroupAsync(group, options, adapter, observer: null, createOwner: null);
    }
}
