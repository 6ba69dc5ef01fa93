using RaftKv.Consensus;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The voters of a configuration. A quorum is a majority of them; in a joint configuration, it is a majority of the old
/// and of the new voters (paper §6). This class does not use the code under test.
/// </summary>
internal sealed class Electorate
{
    public Electorate(Configuration configuration)
    {
        (Configuration, Description) = (configuration, $"{configuration}");
        var joint = configuration.Members.Any(member => member.Role is not (MemberRole.Voter or MemberRole.Learner));
        New = Ids(configuration, MemberRole.Voter, MemberRole.IncomingVoter);
        Old = joint ? Ids(configuration, MemberRole.Voter, MemberRole.OutgoingVoter, MemberRole.DemotedVoter) : null;
    }

    /// <summary>The voters. In a joint configuration: the new voters.</summary>
    public NodeId[] New { get; }

    /// <summary>In a joint configuration: the old voters. Otherwise null.</summary>
    public NodeId[]? Old { get; }

    /// <summary>The configuration.</summary>
    public Configuration Configuration { get; }

    /// <summary>The configuration as text.</summary>
    public string Description { get; }

    /// <summary>True if the servers that agree form a quorum.</summary>
    public bool IsQuorum(Func<NodeId, bool> agrees) =>
        IsMajority(New, agrees) && (Old is null || IsMajority(Old, agrees));

    /// <summary>
    /// True if this configuration may follow <paramref name="former"/> in a log. The voters may stay the same, or one
    /// of the two is a joint configuration that contains the other (dissertation §4.3). Then all their quorums
    /// intersect.
    /// </summary>
    public bool MayFollow(Electorate former) => (former.Old, Old) switch
    {
        (null, null) => New.SequenceEqual(former.New),
        (null, not null) => Old.SequenceEqual(former.New),
        (not null, null) => New.SequenceEqual(former.New),
        _ => false,
    };

    private static bool IsMajority(NodeId[] voters, Func<NodeId, bool> agrees) =>
        voters.Count(agrees) * 2 > voters.Length;

    private static NodeId[] Ids(Configuration configuration, params MemberRole[] roles) =>
        [.. configuration.Members.Where(member => roles.Contains(member.Role)).Select(member => member.Id)];
}
