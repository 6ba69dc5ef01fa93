using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Startup;

namespace RaftKv.Etcd.Services;

/// <summary>Converts between the addresses of members and the peer URLs of etcd's API.</summary>
/// <param name="UseTls">Whether this node uses TLS with other members.</param>
/// <param name="RequireAddress">
/// Throws <see cref="FormatException"/> for an address that the node's network cannot dial.
/// </param>
internal sealed record PeerUrls(bool UseTls = false, Action<string>? RequireAddress = null)
{
    private const string Scheme = "http://";
    private const string SchemeWithTls = "https://";

    /// <summary>The URL of a member. Without a profile, it is like this node: all use TLS, or none does.</summary>
    public string Of(Member member) =>
        (MemberProfile.Of(member)?.UsesTls ?? UseTls ? SchemeWithTls : Scheme) + member.Address;

    /// <summary>Reads the URLs in a request.</summary>
    /// <exception cref="EtcdException">They are not one valid URL.</exception>
    public (bool UsesTls, string Address) Parse(IReadOnlyList<string> urls)
    {
        // etcd accepts these, so the error must say more than etcd's.
        if (urls.Count > 1 || urls.Any(each => each.StartsWith("unix", StringComparison.Ordinal)))
            throw EtcdException.Of(
                GrpcStatus.InvalidArgument, "a member needs one peer URL, http://HOST:PORT or https://HOST:PORT");
        if (urls is not [var url] || url.Split("://") is not [var scheme and ("http" or "https"), var address]
            || address.AsSpan().ContainsAny("/?#"))
            throw Invalid();
        try
        {
            RequireAddress?.Invoke(address);
            return (scheme == "https", address);
        }
        catch (FormatException)
        {
            throw Invalid();
        }
    }

    private static EtcdException Invalid() =>
        EtcdException.Of(GrpcStatus.InvalidArgument, "given member URLs are invalid");
}
