using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Applies the users and roles to clients that speak RaftKv's own protocol. A client's user is the name in its
/// certificate, or that of its login.
/// </summary>
internal sealed class ClerkAccess(KvStateMachine machine, StateTracker state, UserRules rules, UnconfirmedUsers own)
    : IClientAccess
{
    // A refusal has no code, so the clients of other releases know these words.
    private const string NoName = "a client needs a certificate with the name of its user";
    private const string NoUser = "and there is no such user";

    /// <summary>The users and roles.</summary>
    public UserRules Rules => rules;

    int IClientAccess.Version => rules.Version;

    bool IClientAccess.MayDeny => rules.Current is not { Enabled: false };

    bool IClientAccess.HasUsers => rules.Current?.Enabled ?? own.MayBeEnabled;

    bool IClientAccess.ChecksPasswords => true;

    bool IClientAccess.HasLostUsers => rules.Current is { Enabled: true, Users.Count: 0 };

    bool IClientAccess.StaysUnknown => rules.StayUnknown;

    /// <summary>Whether a refusal says that the client is no user at all.</summary>
    public static bool DeniesEverything(string refusal) =>
        refusal.Contains(NoName, StringComparison.Ordinal) || refusal.Contains(NoUser, StringComparison.Ordinal);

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

    (Etcd.Protocol.Password? Password, object? Hash, bool IsRoot) IClientAccess.LastKnownUser(string name)
    {
        var user = Rules.Current is null
            ? own.Newest.Users.FirstOrDefault(each => each.Name == name)
            : Rules.AccessOf(name)?.User;
        return (user?.Password, user?.Password?.Hash, user?.Roles.Contains("root") == true);
    }

    bool IClientAccess.MayList(string? client, long lease) => Permits(client, KvRequest.ReadLeases(lease)) == true;

    bool IClientAccess.IsValidInternalValue(KvKey key, ReadOnlySpan<byte> value) =>
        key == UserRules.Key && StoredUsers.IsValid(value);

    bool IClientAccess.EndsTokens(KvRequest request) => request.Expected is { } before
        && StoredUsers.Parse(before.Span)?.Secret != StoredUsers.Parse(request.Value.Span)?.Secret;

    KvRequest IClientAccess.Restrict(string? client, KvRequest request) =>
        Rules.Current is { Enabled: true } && Rules.AccessOf(client) is { } access ? access.Restrict(request) : request;

    string IClientAccess.WhyDenied(string? client, bool administers) => client switch
    {
        null => $"permission denied: {NoName} as the common name (CN), which needs TLS. Or give `raftkv` or `etcdctl` "
            + "the option --user NAME. To let everybody in, run `auth disable`",
        _ when Rules.AccessOf(client) is null => $"permission denied: the certificate names '{client}', {NoUser}",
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
