using System.Text;
using RaftKv.Consensus;
using RaftKv.Startup;

namespace RaftKv.Node.Startup;

/// <summary>The members that etcd's flags name, with the ids that they get as founders.</summary>
/// <param name="Name">This member's name.</param>
/// <param name="Url">This member's peer URL, as <c>--initial-cluster</c> spells it.</param>
/// <param name="Founders">All members.</param>
internal sealed record InitialCluster(string Name, EtcdUrl Url, Configuration Founders)
{
    private const string PeerUrls = "initial-advertise-peer-urls";
    private const int MaxNameBytes = 255;

    /// <summary>This member's address.</summary>
    public string Address => $"{Url.Address}";

    /// <summary>The address in <c>--initial-advertise-peer-urls</c>, if it is spelt differently.</summary>
    public string? AdvertisedAddress { get; private init; }

    /// <summary>This member's id.</summary>
    public NodeId Self => Founders.Members.First(member => member.Address == Address).Id;

    /// <summary>Reads the values of four flags; <see langword="null"/> stands for etcd's default.</summary>
    /// <param name="name"><c>--name</c>.</param>
    /// <param name="members"><c>--initial-cluster</c>.</param>
    /// <param name="peerUrls"><c>--initial-advertise-peer-urls</c>.</param>
    /// <param name="token"><c>--initial-cluster-token</c>.</param>
    /// <param name="isSameHost">Compares this member's hosts in the two flags; by default, they must be equal.</param>
    /// <exception cref="UsageException">A value is invalid, or they do not fit together.</exception>
    public static InitialCluster Parse(
        string? name, string? members, string? peerUrls, string? token, Func<string, string, bool>? isSameHost = null)
    {
        name = CheckName(name ?? "default");
        var ownUrls = (peerUrls ?? "http://localhost:2380").Split(',');
        var advertised = EtcdUrl.Choose(ownUrls.Select(url => EtcdUrl.Parse(url, PeerUrls)));
        var all = members is null ? [(name, advertised)] : ReadMembers(members);
        var listed = all.Where(member => member.Name == name).Select(member => member.Url).FirstOrDefault(advertised);
        var isAlias = peerUrls is not null && listed.MayBeAliasOf(advertised)
            && isSameHost?.Invoke(listed.Address.Host, advertised.Address.Host) == true;
        // All founders must derive the same cluster, so the spelling that they share counts.
        var own = isAlias ? listed : advertised;
        if (Problem(all, name, own) is { } problem)
            throw new UsageException($"--initial-cluster {problem}.");
        var founders = MemberPlan.Founders(
            all.Select(member => ($"{member.Url.Address}", new MemberProfile(member.Name, own.UsesTls))),
            token ?? "etcd-cluster");
        return ConfigurationCodec.LengthOf(founders) <= ConfigurationCodec.MaxBytes / 2
            ? new InitialCluster(name, own, founders) { AdvertisedAddress = isAlias ? $"{advertised.Address}" : null }
            : throw new UsageException(
                $"--initial-cluster is too long: names and URLs may take {ConfigurationCodec.MaxBytes / 2} bytes.");
    }

    /// <summary>A name may have several URLs. `member add` prints no name for a member that has not started.</summary>
    private static (string Name, EtcdUrl Url)[] ReadMembers(string members)
    {
        var listed = members.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(ReadMember).ToArray();
        var named = listed.Where(member => member.Name.Length > 0).GroupBy(member => member.Name, member => member.Url);
        return
        [
            .. named.Select(urls => (urls.Key, EtcdUrl.Choose(urls))),
            .. listed.Where(member => member.Name.Length == 0),
        ];
    }

    private static (string Name, EtcdUrl Url) ReadMember(string text) => text.Split('=', 2) is [var name, var url]
        ? (CheckName(name.Trim()), EtcdUrl.Parse(url, "initial-cluster"))
        : throw new UsageException($"--initial-cluster needs NAME=URL for each member, but has '{text}'.");

    private static string CheckName(string name) =>
        name.Any(char.IsControl) || Encoding.UTF8.GetByteCount(name) > MaxNameBytes
            ? throw new UsageException($"A member's name has at most {MaxNameBytes} bytes and no control character.")
            : name;

    private static string? Problem((string Name, EtcdUrl Url)[] all, string name, EtcdUrl own)
    {
        if (all.Length > Configuration.MaxMembers)
            return $"has {all.Length} members; the limit is {Configuration.MaxMembers}";
        if (all.CountBy(member => $"{member.Url.Address}", StringComparer.OrdinalIgnoreCase)
            .FirstOrDefault(each => each.Value > 1) is { Key: { } shared })
            return $"has two members at {shared}";
        if (!all.Any(member => member.Name == name))
            return $"has no member with this one's --name, {name}";
        if (all.First(member => member.Name == name).Url is var listed && listed != own)
            return $"has {name}={listed}, but --{PeerUrls} is {own}";
        return all.Any(member => member.Url.UsesTls != own.UsesTls)
            ? "mixes http and https, but all members use TLS, or none does"
            : null;
    }
}
