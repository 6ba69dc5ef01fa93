using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Lets a replica ask about the other members, beside the messages of Raft.</summary>
internal interface IOtherMembers
{
    /// <summary>Asks a server for its status. The configuration may lack it, if it leads a new member.</summary>
    /// <returns><see langword="null"/> if the server does not answer in time.</returns>
    Task<ServerStatus?> AskStatusAsync(NodeId server, TimeSpan timeout);

    /// <summary>Whether a member's host has refused a connection within some time, so its process has ended.</summary>
    bool HasRefusedConnection(NodeId member, TimeSpan within);
}
