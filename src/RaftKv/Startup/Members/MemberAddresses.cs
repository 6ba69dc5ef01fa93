using RaftKv.Consensus;

namespace RaftKv.Startup;

/// <summary>
/// The addresses of the members. With one CA for members and clients, they decide who is a member. A node that lags may
/// not know its leader yet, so it also believes the members that it knows. Use it on the node's loop only.
/// </summary>
internal sealed class MemberAddresses
{
    private Raft? _raft;
    private Configuration? _told;
    private LogIndex _toldAt;

    /// <summary>Raised when a server is turned away.</summary>
    public event Action? Doubted;

    /// <summary>Whether a server has been turned away since the other members were last asked.</summary>
    public bool AreInDoubt { get; private set; }

    /// <summary>The addresses in the node's own configuration, and in a newer one of another member.</summary>
    public IEnumerable<string> All
    {
        get
        {
            var own = _raft?.Configuration.Members ?? [];
            var isBehind = _raft is null || _raft.IsBlank || _raft.ConfigurationIndex < _toldAt;
            return own.Concat(isBehind ? _told?.Members ?? [] : []).Select(member => member.Address).Distinct();
        }
    }

    /// <summary>
    /// Whether a member has an address that passes a test. Before the node has decided how to start, every server may
    /// call: it can only keep the node from founding a cluster.
    /// </summary>
    public bool Any(Func<string, bool> test)
    {
        var isKnown = _told is null || All.Any(test);
        AreInDoubt |= !isKnown;
        if (!isKnown)
            Doubted?.Invoke();
        return isKnown;
    }

    /// <summary>Takes a configuration that counts until the node's own log has reached its index.</summary>
    public void Learn(Configuration members, LogIndex index) => (_told, _toldAt, AreInDoubt) = (members, index, false);

    /// <summary>Follows the configuration of the running node.</summary>
    public void Follow(Raft raft) => _raft = raft;
}
