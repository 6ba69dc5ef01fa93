using RaftKv.KeyValue;

namespace RaftKv.Client;

/// <summary>
/// The servers to try: the members that servers have named, and the Clerk's endpoints. Some of them may have left the
/// cluster.
/// </summary>
internal sealed class KnownServers
{
    private const int MaxLearned = 64;

    private IReadOnlyList<string> _endpoints;
    private IReadOnlyList<string> _members = [];
    private long _version = -1;

    public KnownServers(IReadOnlyList<string> endpoints) => Addresses = _endpoints = endpoints;

    /// <summary>The addresses, without duplicates.</summary>
    public IReadOnlyList<string> Addresses { get; private set; }

    /// <summary>
    /// Adds the members that a server has named. Forgets the others only if that server has a leader and a later
    /// configuration.
    /// </summary>
    /// <remarks>
    /// The version alone cannot decide. A former leader may keep a configuration that was never committed, at a higher
    /// index than the real one.
    /// </remarks>
    public void Learn(KvMembers? members, bool hasLeader)
    {
        if (members is null || members.Addresses.Count is 0 or > MaxLearned)
            return;
        if (hasLeader && members.Version > _version)
            (_version, _members) = (members.Version, []);
        else if (members.Addresses.SequenceEqual(_members))
            return;
        _members = [.. _members.Union(members.Addresses.Where(address => address.Length > 0)).TakeLast(MaxLearned)];
        Replace(_endpoints);
    }

    /// <summary>Whether an endpoint is no member's own address. Then it may lead to several servers in turn.</summary>
    public bool MayBeBalanced(string address) =>
        _members.Count > 0 && !_members.Contains(address) && _endpoints.Contains(address);

    /// <summary>Replaces the endpoints.</summary>
    public void Replace(IReadOnlyList<string> endpoints)
    {
        _endpoints = endpoints;
        Addresses = [.. _members.Concat(endpoints).Distinct()];
    }
}
