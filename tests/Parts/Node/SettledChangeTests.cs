using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Node;

public sealed class SettledChangeTests : IDisposable
{
    private readonly ClerkWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(MemberChangeKind.AddLearner, MemberRole.Learner)]
    [InlineData(MemberChangeKind.AddLearner, MemberRole.Voter)]
    [InlineData(MemberChangeKind.Promote, MemberRole.Voter)]
    [InlineData(MemberChangeKind.Demote, MemberRole.Learner)]
    [InlineData(MemberChangeKind.Remove, null)]
    public void A_membership_change_succeeded_if_the_member_list_shows_it(MemberChangeKind kind, MemberRole? role) =>
        Assert.Equal(Members(role), Make(kind, role));

    [Theory]
    [InlineData(MemberChangeKind.AddLearner, null)]
    [InlineData(MemberChangeKind.Promote, MemberRole.Learner)]
    [InlineData(MemberChangeKind.Demote, MemberRole.Voter)]
    [InlineData(MemberChangeKind.Remove, MemberRole.Voter)]
    public void A_membership_change_is_unknown_if_the_member_list_lacks_it(MemberChangeKind kind, MemberRole? role) =>
        Assert.Throws<ClerkOutcomeUnknownException>(() => Make(kind, role));

    [Fact]
    public void Another_node_with_the_same_id_does_not_prove_the_change() =>
        Assert.Throws<ClerkOutcomeUnknownException>(() => Make(MemberChangeKind.AddLearner, MemberRole.Voter, "other"));

    private static Configuration Members(MemberRole? role) => new(
        role is { } of
            ? [new Member(new NodeId(1), "n1", MemberRole.Voter), new Member(new NodeId(4), "n4", of)]
            : [new Member(new NodeId(1), "n1", MemberRole.Voter)]);

    /// <summary>
    /// Makes a change whose first attempt gets no answer and whose second is rejected. The member list then decides.
    /// </summary>
    private Configuration Make(MemberChangeKind kind, MemberRole? role, string address = "n4")
    {
        _world.AnswerAdministrator = _ => _world.Administered switch
        {
            [_] => Failed(RpcOutcome.TimedOut),
            [.., (_, MembershipRequest { Changes: [] })] => Value(ConfigurationCodec.Encode(Members(role))),
            _ => Reply(KvStatus.Rejected, detail: "it is so already"),
        };
        var change = new MemberChange(kind, new NodeId(4), address);
        return _world.Within(100, SettledChange.MakeAsync(_world.Clerk(), change, force: false, default));
    }
}
