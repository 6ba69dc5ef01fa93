using System.Globalization;
using RaftKv.Consensus;

namespace RaftKv.Parts.Scripts;

/// <summary>
/// Scripts about quorums. Their commands and names are those of etcd's raft (quorum/testdata).
/// </summary>
internal sealed class QuorumScript : IInterpreter
{
    private const string Unknown = "_";

    public IEnumerable<string> Run(ScriptCommand command) =>
        command.Verb switch
        {
            "committed" => [Committed(command)],
            "vote" => [Vote(command)],
            _ => throw new FormatException("There is no such verb."),
        };

    /// <summary>
    /// <c>committed cfg=(1,2,3) idx=(12,5,_)</c>: prints the committed index and the servers that have it.
    /// </summary>
    private static string Committed(ScriptCommand command)
    {
        command.Knows("cfg", "cfgj", "idx");
        var configuration = Of(command);
        var held = Voters(command).Zip(command.List("idx"), (id, index) => (id, index: Index(index)))
            .ToDictionary(voter => voter.id, voter => voter.index);
        var committed = configuration.Reached(id => held[id]);
        var holders = held.Where(voter => voter.Value >= committed).Select(voter => voter.Key.ToString());
        return $"{command.Option("idx")} {committed}, held by {string.Join(' ', holders)}";
    }

    /// <summary><c>vote cfg=(1,2,3) votes=(y,n,_)</c>: prints the state of the election.</summary>
    private static string Vote(ScriptCommand command)
    {
        command.Knows("cfg", "cfgj", "votes");
        var configuration = Of(command);
        var ballot = new Ballot();
        var outcome = ElectionOutcome.Open;
        foreach (var (voter, vote) in Voters(command).Zip(command.List("votes")))
        {
            if (vote != Unknown)
                outcome = ballot.Record(configuration, voter, vote == "y");
        }

        return $"{command.Option("votes")} {outcome.ToString().ToLowerInvariant()}";
    }

    /// <summary>
    /// The voters of <c>cfg</c>. With <c>cfgj</c>, the configuration is joint and both halves must agree.
    /// </summary>
    private static Configuration Of(ScriptCommand command)
    {
        var (present, former) = (command.NumberList("cfg"), command.NumberList("cfgj"));
        if (former.Length == 0)
            return Configuration.Of(present.Select(id => new NodeId(id)));
        return new(Voters(command).Select(id => new Member(id, "", Role(present, former, id.Value))));
    }

    private static MemberRole Role(int[] present, int[] former, int id) =>
        !former.Contains(id) ? MemberRole.IncomingVoter
        : !present.Contains(id) ? MemberRole.OutgoingVoter
        : MemberRole.Voter;

    /// <summary>
    /// All servers in the order in which they are first named. Votes and indexes have the same order.
    /// </summary>
    private static IEnumerable<NodeId> Voters(ScriptCommand command) =>
        command.NumberList("cfg").Union(command.NumberList("cfgj")).Select(id => new NodeId(id));

    private static long Index(string text) => text == Unknown ? 0 : long.Parse(text, CultureInfo.InvariantCulture);
}
