using System.ComponentModel;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Decides what the clients of a node may do. Other members may do everything. On a network that is not
/// encrypted, only the users of a store apply.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IClientAccess
{
    /// <summary>Changes whenever the permissions do.</summary>
    internal int Version => 0;

    /// <summary>False while it is certain that every client may do everything.</summary>
    internal bool MayDeny => true;

    /// <summary>Whether users are enabled. Until that is known, whether the server's own data may say so.</summary>
    internal bool HasUsers => true;

    /// <summary>Whether an old log has destroyed the users, so that nobody can log in.</summary>
    internal bool HasLostUsers => false;

    /// <summary>Whether a client can prove its name with a password.</summary>
    internal bool ChecksPasswords => false;

    /// <summary>Whether the server will never learn the permissions, because it has lost its files before.</summary>
    internal bool StaysUnknown => false;

    /// <summary>
    /// Whether a client may make a request; <see langword="null"/> if this server does not know it yet.
    /// </summary>
    /// <param name="client">The name in its certificate; <see langword="null"/> if it has none.</param>
    /// <param name="request">The request.</param>
    bool? Permits(string? client, KvRequest request);

    /// <summary>
    /// Whether a client may change the members and transfer the leadership; <see langword="null"/> if this server does
    /// not know it yet.
    /// </summary>
    /// <param name="client">The name in its certificate; <see langword="null"/> if it has none.</param>
    bool? PermitsAdministration(string? client);

    /// <summary>
    /// Whether a key that begins with <c>\0raftkv/</c> may have a value. These keys belong to the cluster itself. The
    /// leader refuses every write to them except a compare-and-swap with a valid value, even from members.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    internal bool IsValidInternalValue(KvKey key, ReadOnlySpan<byte> value) => false;

    /// <summary>A user as this server's own state has it; the default if there is no such user.</summary>
    internal (Etcd.Protocol.Password? Password, object? Hash, bool IsRoot) LastKnownUser(string name) => default;

    /// <summary>Whether a client may get a list of all leases that contains this one.</summary>
    internal bool MayList(string? client, long lease) => true;

    /// <summary>Whether a request replaces the secret that signs auth tokens.</summary>
    internal bool EndsTokens(KvRequest request) => false;

    /// <summary>Adds <see cref="KvRequest.Forbidden"/> to a request that was just permitted.</summary>
    internal KvRequest Restrict(string? client, KvRequest request) => request;

    /// <summary>Tells a client why it was denied.</summary>
    internal string WhyDenied(string? client, bool administers) => "permission denied";

    /// <summary>The answer to a client that may not do what it asks for; <see langword="null"/> if it may.</summary>
    internal sealed KvReply? Refusal(bool? isPermitted, string? client, bool administers) => isPermitted switch
    {
        true => null,
        false => new KvReply(KvStatus.Rejected, WhyDenied(client, administers)),
        null when StaysUnknown => new KvReply(
            KvStatus.NotLeader,
            "this server has lost its files before it learned the users, so it accepts only the certificate of a node, "
            + "or root's password without TLS"),
        // Without a majority, the server never learns the users. A client would stay with a server that is Busy.
        null => new KvReply(KvStatus.NotLeader, "this server cannot check the permissions yet"),
    };
}
