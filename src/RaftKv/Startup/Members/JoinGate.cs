using Microsoft.Extensions.Logging;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>The <see cref="JoinGuard"/> of a node whose options name members. It begins closed.</summary>
internal sealed class JoinGate
{
    private bool _isOpen;
    private JoiningNode? _joining;

    /// <inheritdoc cref="JoinGuard"/>
    public bool MayJoin(string caller, ulong founding, ulong incarnation) =>
        _isOpen && (_joining is null || _joining.MayJoin(caller, founding, incarnation));

    /// <summary>Lets a node whose first group has just started enter the cluster of its members.</summary>
    public void Open(RaftNode node, IReplica first, StoreNodeOptions options, ILogger log)
    {
        _joining = JoiningNode.Start(node, first, options, log);
        _isOpen = true;
        node.Health.Configured = options.Members;
    }
}
