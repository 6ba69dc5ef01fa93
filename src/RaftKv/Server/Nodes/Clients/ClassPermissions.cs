using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Server;

/// <summary>The rights of a client of a class. Each level includes those before it.</summary>
internal enum ClassPermission
{
    Query,
    Command,
    Administer,
}

/// <summary>Decides what the clients of a class may do, by the names in their certificates.</summary>
/// <remarks>It is a setting of one server, which asks it before a request can reach the log.</remarks>
internal sealed class ClassPermissions(IReadOnlyDictionary<string, ClassPermission> byName) : IClientAccess
{
    /// <summary>The beginning of each refusal.</summary>
    public const string Denied = "permission denied";

    public bool? Permits(string? client, KvRequest request) => PermissionOf(client)
        >= (TrustRequest.Is(request) ? ClassPermission.Administer : NeededFor(request.Operation));

    public bool? PermitsAdministration(string? client) => PermissionOf(client) == ClassPermission.Administer;

    /// <summary>The answer to a caller that may not ask this; <see langword="null"/> if it may.</summary>
    public KvReply? RefusalOf(AdministrationRequest request, RpcReply caller)
    {
        var needed = request.IsRestricted ? ClassPermission.Administer : ClassPermission.Query;
        return caller.IsToMember || PermissionOf(caller.ClientName) >= needed
            ? null
            : new KvReply(KvStatus.Rejected, WhyDenied(caller.ClientName));
    }

    string IClientAccess.WhyDenied(string? client, bool administers) => WhyDenied(client);

    private string WhyDenied(string? client) => PermissionOf(client) switch
    {
        ClassPermission.Query => $"{Denied}: '{client}' may only run queries",
        ClassPermission.Command => $"{Denied}: '{client}' may only run queries and commands",
        _ when client is null => $"{Denied}: the client's certificate has no common name",
        _ => $"{Denied}: '{client}' is not in this server's Permissions",
    };

    private static ClassPermission NeededFor(KvOperation operation) => operation switch
    {
        KvOperation.Query => ClassPermission.Query,
        // A client opens its session first. If that were refused, the audit log could not name the command.
        KvOperation.OpenSession or KvOperation.KeepAlive or KvOperation.CloseSession => ClassPermission.Query,
        KvOperation.Call => ClassPermission.Command,
        _ => ClassPermission.Administer,
    };

    private ClassPermission? PermissionOf(string? client) =>
        client is not null && byName.TryGetValue(client, out var permission) ? permission : null;
}
