using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using PermissionType = RaftKv.Etcd.Protocol.Permission.Types.Type;

namespace RaftKv.Server;

/// <summary>
/// The permissions of one user. Both protocols convert a call to a <see cref="KvRequest"/> and ask here, so they decide
/// alike.
/// </summary>
/// <param name="user">The user.</param>
/// <param name="roles">All roles, by name.</param>
/// <param name="charge">Accounts for a list of the user's ranges.</param>
internal sealed class Access(User user, Dictionary<string, Role> roles, Action<KvScan[]>? charge = null)
{
    /// <summary>The role that may do everything, and the user that must have it.</summary>
    public const string Root = "root";

    private static readonly KvKey _lowestKey = new([0]);

    private KvScan[]? _readable;
    private KvScan[]? _writable;

    public User User => user;

    /// <summary>The name of the user.</summary>
    public string Name => user.Name;

    /// <summary>False for the name in a certificate that no user has, or has any more.</summary>
    public bool Exists { get; init; } = true;

    public bool IsAdministrator => user.Roles.Contains(Root);

    /// <summary>Whether the user may read a range of the etcd API, which never has internal keys.</summary>
    public bool MayRead(KvScan range) => Covers(PermissionType.Read, range);

    /// <summary>Whether the user has the permissions for the keys that a request names.</summary>
    public bool Allows(KvRequest request)
    {
        if (!Exists || (InternalKeys.AreReachedBy(request) && !IsAdministrator))
            return false;
        return request.Traits.Permission switch
        {
            OperationPermission.Read => Covers(PermissionType.Read, KeysOf(request)),
            OperationPermission.Write or OperationPermission.ReadAndWrite => AllowsWrite(request, KeysOf(request)),
            OperationPermission.OfParts => Allows(request.Transaction!),
            OperationPermission.Root => IsAdministrator,
            OperationPermission.None => true,
            _ => false,
        };
    }

    /// <summary>
    /// Checks the keys of a lease that a request uses. A reader learns their names. A renewal keeps them, a revocation
    /// deletes them, and a key that is added could keep their owner from revoking the lease.
    /// </summary>
    /// <remarks>It looks only into the gaps between the permissions, so the number of keys does not matter.</remarks>
    public bool MayUseLease(KvRequest request, long id, KvLeases leases)
    {
        var needed = request.IsReadOnly ? PermissionType.Read : PermissionType.Write;
        return IsAdministrator || !Gaps(needed).Any(gap => leases.HasKeyIn(id, gap));
    }

    /// <summary>
    /// Adds the ranges that the user may not write to a request with leases, because their keys can change before the
    /// request is applied.
    /// </summary>
    public KvRequest Restrict(KvRequest request)
    {
        if (IsAdministrator || !request.Leases.Any())
            return request;
        // A command has no room for more. The check before the write covers the rest.
        return request with { Forbidden = [.. Gaps(PermissionType.Write).Take(KvLimits.HighestTransactionOperations)] };
    }

    private static KvScan KeysOf(KvRequest request) =>
        request.Traits.HasRange ? request.Range! : KvScan.Of(request.Key);

    private static KvScan RangeOf(Permission permission)
    {
        var first = new KvKey(permission.Key.Span);
        return permission.RangeEnd.Span switch
        {
            [] => KvScan.Of(first),
            [0] => new KvScan { From = first },
            var end => new KvScan { From = first, To = new KvKey(end) },
        };
    }

    private bool Allows(KvTransaction transaction) =>
        transaction.Compares.All(compare => Covers(PermissionType.Read, compare.Range ?? KvScan.Of(compare.Key)))
        && transaction.Then.Concat(transaction.Else).All(Allows);

    private bool AllowsWrite(KvRequest write, KvScan range)
    {
        var reads = write.ReturnPrevious || write.Traits.Permission == OperationPermission.ReadAndWrite;
        return Covers(PermissionType.Write, range) && (!reads || Covers(PermissionType.Read, range));
    }

    /// <summary>Whether the user's permissions cover a range together.</summary>
    private bool Covers(PermissionType needed, KvScan wanted)
    {
        if (IsAdministrator)
            return true;
        // No key is empty, so a permission from the lowest key on covers a scan from the beginning.
        var reached = wanted.First.Length == 0 ? _lowestKey : wanted.First;
        var end = wanted.End;
        foreach (var range in Granted(needed))
        {
            if (range.From > reached)
                break;
            if (range.To is null)
                return true;
            if (range.To <= reached)
                continue;
            reached = range.To;
            if (end is not null && reached >= end)
                return true;
        }

        return false;
    }

    /// <summary>The ranges for which the user lacks a permission, in order.</summary>
    private IEnumerable<KvScan> Gaps(PermissionType needed)
    {
        var reached = KvKey.Empty;
        foreach (var range in Granted(needed).Where(range => range.To is null || range.From < range.To))
        {
            if (range.From > reached)
                yield return new KvScan { From = reached, To = range.From };
            if (range.To is null)
                yield break;
            if (range.To > reached)
                reached = range.To;
        }

        yield return new KvScan { From = reached };
    }

    private KvScan[] Granted(PermissionType needed) => needed == PermissionType.Read
        ? _readable ??= ListRanges(needed)
        : _writable ??= ListRanges(needed);

    /// <summary>Each user has a copy of the ranges of its roles, until the users change.</summary>
    private KvScan[] ListRanges(PermissionType needed)
    {
        KvScan[] ranges = [.. FindRanges(needed)];
        charge?.Invoke(ranges);
        return ranges;
    }

    private IEnumerable<KvScan> FindRanges(PermissionType needed) => user.Roles
        .Where(roles.ContainsKey)
        .SelectMany(name => roles[name].Permissions)
        .Where(permission => permission.PermType == needed || permission.PermType == PermissionType.Readwrite)
        .Select(RangeOf)
        .OrderBy(range => range.From);
}
