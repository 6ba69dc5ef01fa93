using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Node;

public sealed class AddCommandTests : IDisposable
{
    private static readonly Member[] _founders = [new(new NodeId(1), "n1", MemberRole.Voter)];

    private readonly ClerkWorld _world = new();
    private readonly StringWriter _error = new();
    private List<Member> _members = [.. _founders, new(new NodeId(4), "n4", MemberRole.Learner)];

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_new_node_that_cannot_be_promoted_is_removed_again()
    {
        Assert.Null(Promote("node 4 has not answered for 4.0 s", KvStatus.Rejected));

        Assert.Equal(_founders, _members);
        Assert.StartsWith(
            "node 4 has not answered for 4.0 s (Promoting node 4 was rejected). So the command has removed node 4",
            _error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_node_that_is_still_catching_up_stays_a_learner()
    {
        Assert.Null(Promote("node 4 has not caught up with the log yet", KvStatus.Busy));

        Assert.Equal(2, _members.Count);
        Assert.StartsWith("node 4 receives the log, but has no vote yet.", _error.ToString(), StringComparison.Ordinal);
    }

    /// <summary>The leader's answer to every promotion. It accepts all other changes.</summary>
    private Configuration? Promote(string reason, KvStatus status)
    {
        _world.AnswerAdministrator = _ =>
        {
            var changes = ((MembershipRequest)_world.Administered[^1].Request).Changes;
            if (changes is [{ Kind: MemberChangeKind.Promote }])
                return Reply(status, detail: reason);
            if (changes is [{ Kind: MemberChangeKind.Remove, Id: var id }])
                _members = [.. _members.Where(member => member.Id != id)];
            return Value(ConfigurationCodec.Encode(new Configuration(_members)));
        };
        return _world.Within(31_000, SettledChange.PromoteAsync(_world.Clerk(), new NodeId(4), _error, default));
    }
}
