using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>A running node as its host sees it, whatever it replicates. Use it on the node's loop only.</summary>
internal interface IMemberNode
{
    RaftNode Node { get; }

    /// <summary>The replica of group 0, which stands for the node in its cluster.</summary>
    IReplica First { get; }

    /// <summary>The options of the server, with the id that a <see cref="MemberPlan"/> has led to.</summary>
    KvServerOptions Options { get; }

    /// <summary>Tells the cluster about a member with a <see cref="MemberPlan"/>.</summary>
    MemberPublisher? Publisher { get; }

    /// <summary>Stops in order. Leaders hand over first.</summary>
    Task StopAsync();
}
