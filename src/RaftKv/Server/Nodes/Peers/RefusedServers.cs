using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// The servers that were refused recently. A refused server keeps trying, so a server that has not tried for a while
/// has stopped.
/// </summary>
internal sealed class RefusedServers(TimeProvider time)
{
    /// <summary>
    /// The length of the list. It is short, because anyone who finds the port can pretend to be a server.
    /// </summary>
    private const int Most = 8;

    private static readonly TimeSpan _memory = TimeSpan.FromSeconds(30);

    private readonly List<(long At, RefusedServer Server)> _latest = [];

    /// <summary>The servers, in order of their first refusal.</summary>
    public IReadOnlyList<RefusedServer> Latest
    {
        get
        {
            _latest.RemoveAll(refusal => time.GetElapsedTime(refusal.At) > _memory);
            return [.. _latest.Select(refusal => refusal.Server)];
        }
    }

    /// <summary>Records the refusal of a server.</summary>
    public void Add(RefusedServer server)
    {
        var known = _latest.FindIndex(refusal => refusal.Server.Id == server.Id);
        if (known >= 0)
            _latest[known] = (time.GetTimestamp(), server);
        else if (Latest.Count < Most)
            _latest.Add((time.GetTimestamp(), server));
    }

    /// <summary>Forgets the refusal of a server that was welcomed afterwards.</summary>
    public void Forget(NodeId id, string address) =>
        _latest.RemoveAll(refusal => refusal.Server.Id == id && refusal.Server.Address == address);
}
