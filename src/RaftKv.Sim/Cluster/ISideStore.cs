using RaftKv.Consensus;
using RaftKv.Linearizability;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Sim;

/// <summary>
/// Another store on the hosts of a cluster. It shares their logs and connections with the cluster's own store, so every
/// fault hits both. It has its own clients and checks.
/// </summary>
internal interface ISideStore
{
    /// <summary>The operations of the store's clients.</summary>
    IReadOnlyList<Operation<KvInput, KvOutput>> History { get; }

    /// <summary>Starts the store's servers on a node that has started.</summary>
    void Serve(int host, RaftNode node, NodePlatform platform, KvServerOptions options, Action<Exception> failed);

    /// <summary>
    /// Says why the store has not converged yet, or which operations still wait; <see langword="null"/> when neither is
    /// the case.
    /// </summary>
    string? Unsettled();

    /// <summary>
    /// The group that has violated a property, with its logs; <see langword="null"/> if there is none.
    /// </summary>
    /// <param name="contradiction">Operations that contradict each other. They may belong to another store.</param>
    (GroupId Group, IEnumerable<string> Logs)? FindCulprit(
        IReadOnlyList<Operation<KvInput, KvOutput>> contradiction);
}
