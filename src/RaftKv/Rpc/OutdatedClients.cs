using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>
/// The hosts of the clients that a server has refused for their old release. They fail the status, but not the health
/// check: the server works, and a restart would not help.
/// </summary>
internal sealed class OutdatedClients(TimeProvider time)
{
    /// <summary>The list is short, because anyone who finds the port can claim an old release.</summary>
    private const int Most = 8;

    /// <summary>A backup job gives up after its first refusal, and the operator looks only later.</summary>
    private static readonly TimeSpan _memory = TimeSpan.FromMinutes(5);

    private readonly List<(string Host, long RefusedAt)> _latest = [];

    /// <summary>A line of the status for each host.</summary>
    public IEnumerable<string> Faults =>
        from client in _latest
        where time.GetElapsedTime(client.RefusedAt) <= _memory
        select $"has refused a client at {client.Host} in the last {_memory.Minutes} minutes, because it is older than "
            + $"RaftKv {ProtocolVersions.OldestRelease}; update the packages of its program, or its copy of raftkv";

    /// <summary>Records a refusal. It takes the place of the oldest one if the list is full.</summary>
    public void Add(string address)
    {
        // Each attempt of a client comes from another port.
        var host = address.LastIndexOf(':') is > 0 and var colon ? address[..colon] : address;
        _latest.RemoveAll(client => client.Host == host);
        if (_latest.Count == Most)
            _latest.RemoveAt(0);
        _latest.Add((host, time.GetTimestamp()));
    }
}
