using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Etcd.Users;

/// <summary>
/// Applies the users and roles to clients that speak RaftKv's own protocol. The name in the client's certificate is its
/// user.
/// </summary>
internal sealed class ClerkAccess(KvServer server, NodePlatform platform) : IClientAccess
{
    /// <summary>The users and roles.</summary>
    public UserRules Rules { get; } = new(server, platform);

    /// <summary>The users and roles of a node, which apply to all its clients from now on.</summary>
    public static UserRules Apply(KvServer server, NodePlatform platform)
    {
        if (server.Node.Access is not ClerkAccess access)
            server.Node.Access = access = new ClerkAccess(server, platform);
        return access.Rules;
    }

    /// <inheritdoc/>
    public bool? Permits(string? client, KvRequest request) =>
        Permits(client, access => Check(access, request, KeysOf));

    /// <inheritdoc/>
    public bool? PermitsAdministration(string? client) => Permits(client, access => access.Administrate());

    bool IClientAccess.IsValidInternalValue(KvKey key, ReadOnlySpan<byte> value) =>
        key == UserRules.Key && StoredUsers.IsValid(value);

    KvRequest IClientAccess.Restrict(string? client, KvRequest request) =>
        request.Operation != KvOperation.KeepLease && Rules.Current is { Enabled: true } users
        && users.Users.FirstOrDefault(user => user.Name == client) is { } found
            ? new Access(users, found).Restrict(request)
            : request;

    string IClientAccess.WhyDenied(string? client, bool administers) => client switch
    {
        null => "permission denied: a client without a certificate is no user",
        _ when !Rules.Current!.Users.Any(user => user.Name == client) =>
            $"permission denied: the certificate names '{client}', and there is no such user",
        _ => $"permission denied for the user '{client}'{(administers ? $": this needs the role {Access.Root}" : "")}",
    };

    private bool? Permits(string? client, Action<Access> check)
    {
        if (Rules.Current is not { } users)
            return null;
        if (!users.Enabled)
            return true;
        if (users.Users.FirstOrDefault(user => user.Name == client) is not { } found)
            return false;
        try
        {
            check(new Access(users, found));
            return true;
        }
        catch (EtcdException)
        {
            return false;
        }
    }

    /// <summary>Throws unless the user may make the request. An operation without a rule here is denied.</summary>
    internal static void Check(Access access, KvRequest request, Func<long, IEnumerable<KvKey>> keysOfLease)
    {
        switch (request.Operation)
        {
            case KvOperation.Get:
                access.Read(KvScan.Of(request.Key));
                break;
            case KvOperation.Put or KvOperation.Append or KvOperation.Delete or KvOperation.CompareAndSwap:
                access.Write(KvScan.Of(request.Key));
                if (request.ReturnPrevious || request.Operation == KvOperation.CompareAndSwap)
                    access.Read(KvScan.Of(request.Key));
                // A key that is added to a lease could keep the owner of its other keys from revoking it.
                if (request.Lease > 0 && !access.IsAdministrator)
                    Check(access, KvRequest.RevokeLease(request.Lease), keysOfLease);
                break;
            case KvOperation.Scan or KvOperation.Watch:
                access.Read(request.Range!);
                break;
            case KvOperation.DeleteRange:
                access.Write(request.Range!);
                if (request.ReturnPrevious)
                    access.Read(request.Range!);
                break;
            case KvOperation.Transaction:
                foreach (var compare in request.Transaction!.Compares)
                    access.Read(compare.Range ?? KvScan.Of(compare.Key));
                foreach (var operation in request.Transaction.Then.Concat(request.Transaction.Else))
                    Check(access, operation, keysOfLease);
                break;
            case KvOperation.RevokeLease or KvOperation.ReadLeases when request.Lease != 0:
                // The keys end with the lease, and a reader learns their names.
                foreach (var key in keysOfLease(request.Lease))
                {
                    if (request.Operation == KvOperation.RevokeLease)
                        access.Write(KvScan.Of(key));
                    else
                        access.Read(KvScan.Of(key));
                }

                break;
            case KvOperation.Compact:
                access.Administrate();
                break;
            // These name no key, so every user may use them.
            case KvOperation.OpenSession or KvOperation.KeepAlive or KvOperation.CloseSession or KvOperation.GrantLease
                or KvOperation.KeepLease or KvOperation.RevokeLease or KvOperation.ReadLeases:
                break;
            default:
                throw Access.Denied();
        }
    }

    private IEnumerable<KvKey> KeysOf(long lease) =>
        server.StateMachine.Query(KvRequest.ReadLeases(lease)).Leases?.SelectMany(found => found.Keys) ?? [];
}
