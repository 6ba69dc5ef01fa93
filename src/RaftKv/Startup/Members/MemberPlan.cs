using System.IO.Hashing;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>
/// A member as etcd's flags describe it. They name no id: a founder derives it from the first members, a
/// new member asks the cluster, and after that the directory has it.
/// </summary>
/// <param name="Profile">The member's name and URLs.</param>
/// <param name="Initial">The members of <c>--initial-cluster</c>, from <see cref="Founders"/>.</param>
/// <param name="IsNew">Whether the flags say that the cluster is new.</param>
internal sealed record MemberPlan(MemberProfile Profile, Configuration Initial, bool IsNew)
{
    /// <summary>Whether the flags leave out the member's address, so that the stored one counts.</summary>
    public bool LacksAddress { get; init; }

    /// <summary>
    /// The address that the member advertises, if <see cref="Initial"/> gives it another host. That host is either
    /// another name of the same machine, or the place from which the member has moved.
    /// </summary>
    public string? AdvertisedAddress { get; init; }

    /// <summary>
    /// Whether the member runs in a user's host. Its options name its cluster and its first id. They never say that
    /// the cluster exists, so it waits to be added if the running cluster has no member at its address.
    /// </summary>
    public bool IsOfClass { get; private init; }

    /// <summary>Whether a founding needs an answer from every initial member, and not only from a majority.</summary>
    public bool WaitsForAll { get; init; }

    public MemberAdvice Advice => IsOfClass ? MemberAdvice.ForClass : MemberAdvice.ForEtcd;

    /// <summary>The addresses of the members, as far as the node knows them.</summary>
    public MemberAddresses Addresses { get; } = new();

    /// <summary>Chooses the address of a member that has data.</summary>
    /// <param name="configured">Its address in the options, which is that in <see cref="Initial"/>.</param>
    /// <param name="stored">Its address among the stored members; <see langword="null"/> if that is unknown.</param>
    public string AddressAtRestart(string configured, string? stored)
    {
        if (stored is null)
            return configured;
        if (LacksAddress)
            return stored;
        var hasMoved = !stored.Equals(configured, StringComparison.OrdinalIgnoreCase);
        return hasMoved ? AdvertisedAddress ?? configured : configured;
    }

    /// <summary>The plan of a class's server, whose options are the same at every start.</summary>
    /// <param name="self">The id in its options.</param>
    /// <param name="members">The members in its options.</param>
    public static MemberPlan OfClass(NodeId self, IEnumerable<Member> members)
    {
        Member[] voters = [.. members.Select(member => member with { Note = ProfileOf(member.Id).ToNote() })];
        return new MemberPlan(ProfileOf(self), WithFingerprint(voters, token: ""), IsNew: true) { IsOfClass = true };

        static MemberProfile ProfileOf(NodeId id) => new($"{id.Value}", UsesTls: false);
    }

    /// <summary>The first configuration. It is the same for every order of the members.</summary>
    /// <param name="members">The address and the profile of each founder.</param>
    /// <param name="token">Distinguishes clusters with the same founders.</param>
    public static Configuration Founders(IEnumerable<(string Address, MemberProfile Profile)> members, string token)
    {
        Member[] voters =
        [
            .. members.OrderBy(member => member.Address, StringComparer.Ordinal).Select((member, i) =>
                new Member(new NodeId(i + 1), member.Address, MemberRole.Voter)
                {
                    Note = new MemberProfile(member.Profile.Name, member.Profile.UsesTls).ToNote(),
                }),
        ];
        return WithFingerprint(voters, token);
    }

    /// <summary>The fingerprint is not 0, and lacks the mark of a restored cluster.</summary>
    public static Configuration WithFingerprint(IEnumerable<Member> members, ulong bits) =>
        new(members, founding: (bits >> 1) | 1);

    private static Configuration WithFingerprint(Member[] voters, string token)
    {
        byte[] identity = [.. ConfigurationCodec.Encode(new Configuration(voters)), .. Encoding.UTF8.GetBytes(token)];
        return WithFingerprint(voters, XxHash3.HashToUInt64(identity));
    }
}
