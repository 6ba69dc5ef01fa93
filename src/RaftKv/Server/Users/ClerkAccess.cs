using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Applies the users and roles to clients that speak RaftKv's own protocol. The name in the client's certificate is its
/// user.
/// </summary>
internal sealed class ClerkAccess(KvStateMachine machine, StateTracker state, UserRules rules) : IClientAccess
{
    /// <summary>The users and roles.</summary>
    public UserRules Rules => rules;

    int IClientAccess.Version => rules.Version;

    bool IClientAccess.MayDeny => rules.Current is not { Enabled: false };

    bool IClientAccess.HasUsers => rules.Current?.Enabled ?? machine.State.Store.Find(UserRules.Key) is not null;

    bool IClientAccess.StaysUnknown => rules.StayUnknown;

    /// <inheritdoc/>
    public bool? Permits(string? client, KvRequest request)
    {
        if (Rules.Current is not { } users)
            return null;
        if (!users.Enabled)
            return true;
        if (Rules.AccessOf(client) is not { } found || !found.Allows(request))
            return false;
        if (MayUseLeases(found, request))
            return true;
        // A command that is applied in part may still be taken back, with the keys that it has put on a lease.
        return state.IsConsistent ? false : null;
    }

    /// <inheritdoc/>
    public bool? PermitsAdministration(string? client) =>
        Rules.Current is { } users ? !users.Enabled || Rules.AccessOf(client) is { IsAdministrator: true } : null;

    bool IClientAccess.MayList(string? client, long lease) => Permits(client, KvRequest.ReadLeases(lease)) == true;

    bool IClientAccess.IsValidInternalValue(KvKey key, ReadOnlySpan<byte> value) =>
        key == UserRules.Key && StoredUsers.IsValid(value);

    bool IClientAccess.EndsTokens(KvRequest request) => request.Expected is { } before
        && StoredUsers.Parse(before.Span)?.Secret != StoredUsers.Parse(request.Value.Span)?.Secret;

    KvRequest IClientAccess.Restrict(string? client, KvRequest request) =>
        Rules.Current is { Enabled: true } && Rules.AccessOf(client) is { } access ? access.Restrict(request) : request;

    string IClientAccess.WhyDenied(string? client, bool administers) => client switch
    {
        null => "permission denied: a client needs a certificate with the name of its user as the common name (CN)",
        _ when Rules.AccessOf(client) is null =>
            $"permission denied: the certificate names '{client}', and there is no such user",
        _ => $"permission denied for the user '{client}'{(administers ? $": this needs the role {Access.Root}" : "")}",
    };

    /// <summary>
    /// Takes the keys of leases from this server's state. If that lags, a write fails its check in the log, and a read
    /// is checked again before it is answered.
    /// </summary>
    private bool MayUseLeases(Access access, KvRequest request)
    {
        if (access.IsAdministrator)
            return true;
        foreach (var id in LeasesOf(request))
        {
            if (!access.MayUseLease(request, id, machine.State.Leases))
                return false;
        }

        return true;
    }

    /// <summary>A list of all leases names none. <see cref="IClientAccess.MayList"/> checks its result.</summary>
    private static IEnumerable<long> LeasesOf(KvRequest request) =>
        request.Operation == KvOperation.ReadLeases ? [request.Lease] : request.Leases.Distinct();
}
