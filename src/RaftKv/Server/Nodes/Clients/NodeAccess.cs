using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Chooses the permissions for the clients of each group. Those of the program come first. Then come the users of the
/// group's own store, and then those of the store that guards the whole node.
/// </summary>
internal sealed class NodeAccess(ClassPermissions? permissions)
{
    private readonly Dictionary<GroupId, IClientAccess> _stores = [];
    private GroupId? _guard;

    /// <summary>The permissions that the program has set.</summary>
    public IClientAccess? Own { get => permissions ?? field; set; }

    /// <summary>The users that the program has asked for with <see cref="GuardWith"/>.</summary>
    public IClientAccess? Guard => _guard is { } group ? _stores.GetValueOrDefault(group) : null;

    /// <summary>The permissions that the program has set, or has asked for.</summary>
    public IClientAccess? Chosen => Own ?? Guard;

    /// <summary>The permissions in a group; <see langword="null"/>: its clients may do everything.</summary>
    public IClientAccess? Of(GroupId group)
    {
        if (Own is { } own)
            return own;
        var users = _stores.GetValueOrDefault(group);
        if (users is { MayDeny: true })
            return users;
        if (Guard is { MayDeny: true } guard)
            return guard;
        // Nobody has asked for this guard. So a first group without users and without a leader stops no other group.
        return _stores.GetValueOrDefault(GroupId.First) is { HasUsers: true } first ? first : users;
    }

    /// <summary>Whether the users of a store apply in a group, or may do so.</summary>
    /// <remarks>Lost users do not count. Without TLS, no certificate of a node could delete them.</remarks>
    public bool HasUsers(GroupId group)
    {
        return Own is null && (Has(_stores.GetValueOrDefault(group)) || Has(Guard)
            || (group != GroupId.First && Has(_stores.GetValueOrDefault(GroupId.First))));

        static bool Has(IClientAccess? store) => store is { HasUsers: true, HasLostUsers: false };
    }

    /// <summary>Applies the users of a store that starts.</summary>
    public void Add(GroupId group, IClientAccess users) => _stores[group] = users;

    /// <summary>Forgets the users of a store that has stopped, unless that would open the other groups.</summary>
    public void Remove(GroupId group)
    {
        var guardsOthers = group == _guard
            || (group == GroupId.First && _stores.GetValueOrDefault(group) is { HasUsers: true });
        if (!guardsOthers)
            _stores.Remove(group);
    }

    /// <summary>Lets the users of this store guard the node, unless the program has chosen one before.</summary>
    public void GuardWith(GroupId group) => _guard ??= group;
}
