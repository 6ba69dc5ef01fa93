using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>
/// The name and the URLs of a member in etcd's API. It is the member's <see cref="Member.Note"/>, so it changes in
/// one step with the member's role, and takes no revision of the store.
/// </summary>
/// <param name="Name">The name; empty until an added member has started. It has no line break.</param>
/// <param name="UsesTls">Whether the peer URL begins with <c>https://</c>.</param>
internal sealed record MemberProfile(string Name, bool UsesTls)
{
    /// <summary>The URLs for clients, with commas between them.</summary>
    public string ClientUrls { get; init; } = "";

    /// <summary>Whether the member has started. From then on, it must never start without its data.</summary>
    public bool HasRun { get; init; }

    /// <summary>Whether this learner was added as a voter. It asks for its vote when it has caught up.</summary>
    public bool AwaitsVote { get; init; }

    /// <summary>The profile of a member; <see langword="null"/> if it has none.</summary>
    public static MemberProfile? Of(Member? member) => member?.Note?.Split('\n') is [var marks, var name, var urls, ..]
        ? new MemberProfile(name, marks.Contains('t', StringComparison.Ordinal))
        {
            ClientUrls = urls,
            HasRun = FirstStarts.HasRun(member),
            AwaitsVote = marks.Contains('v', StringComparison.Ordinal),
        }
        : null;

    /// <summary>Whether the members have names, as with etcd's flags.</summary>
    public static bool AreIn(Configuration members) =>
        members.Members.Any(member => member.Note?.Contains('\n', StringComparison.Ordinal) == true);

    /// <summary>Encodes the profile as three lines: a letter for each property that holds, name and URLs.</summary>
    public string ToNote() =>
        $"{(UsesTls ? "t" : "")}{(HasRun ? FirstStarts.Mark : "")}{(AwaitsVote ? "v" : "")}\n{Name}\n{ClientUrls}";
}
