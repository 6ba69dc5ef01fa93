using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// An impatient administrator. It starts new servers and asks a leader to add, promote, demote or remove servers: a
/// single one, the leader itself, or all at once. The cluster must refuse the changes that are not possible yet.
/// </summary>
internal sealed class MembershipFaults(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
    : RepeatingFaults(world, configuration.ClusterFaults.MembershipEvery, Lanes.Cluster.Administrator)
{
    /// <summary>Says whether the administrator leaves a voter its vote for now.</summary>
    public Func<NodeId, bool> Spares { get; init; } = _ => false;

    public override void Start()
    {
        base.Start();
        if (configuration.ClusterFaults.HasLearner)
            Begin(() => Insist([.. Add(1)]));
    }

    /// <summary>Asks for one change now.</summary>
    /// <param name="choose">Draws the change.</param>
    /// <param name="waiting">A member at which a call waits, and which the change may remove; null: none.</param>
    public void Change(IDecisions choose, NodeId? waiting = null)
    {
        if (cluster.Leader(choose) is not { } leader)
            return;
        var raft = leader.Server!.Replica.Raft;
        var mayRemove = configuration.ClusterFaults.ChangesAnyMember;
        var changes = mayRemove && waiting is { } id && Swarm.Often(choose, "removes the waiting one")
            ? [new(MemberChangeKind.Remove, id)]
            : Draw(choose, raft.Id, raft.Configuration.Members);
        var takesSparedVote = changes.Exists(change => raft.Configuration.IsVoter(change.Id) && Spares(change.Id));
        if (changes.Count > 0 && !takesSparedVote && SurvivesLostDisk(raft.Configuration, changes))
            cluster.ChangeMembership(leader, changes);
    }

    protected override void Strike() => Change(Choose);

    /// <summary>Asks again and again, until the servers have been added.</summary>
    private void Insist(List<MemberChange> additions) => Later(configuration.ElectionTimeout / 2, () =>
    {
        if (additions.TrueForAll(added => cluster.Current.Groups[0].Members?.Find(added.Id) is not null))
            return;
        if (cluster.Leader(Choose) is { } leader)
            cluster.ChangeMembership(leader, additions);
        Insist(additions);
    });

    /// <summary>A seed that loses a disk needs three voters at all times.</summary>
    private bool SurvivesLostDisk(Configuration members, List<MemberChange> changes)
    {
        var leaving = changes.Count(change => members.IsVoter(change.Id));
        var joining = changes.Count(change => change.Kind == MemberChangeKind.Promote);
        return configuration.ClusterFaults.DiskLossAfter == TimeSpan.Zero || leaving == 0
            || members.Voters.Count - leaving + joining >= 3;
    }

    private List<MemberChange> Draw(IDecisions choose, NodeId leader, IReadOnlyList<Member> members)
    {
        NodeId[] voters = [.. members.Where(member => member.VotesInNew).Select(member => member.Id)];
        NodeId[] learners =
        [
            .. members.Where(member => member.Role == MemberRole.Learner).Select(member => member.Id),
        ];
        switch (choose.Choose("change", configuration.ClusterFaults.ChangesAnyMember ? 12 : 10))
        {
            case < 3:
                return [.. Add(1)];
            case < 6 when learners.Length > 0:
                return [new(MemberChangeKind.Promote, Any(learners))];
            case 6 when learners.Length > 0:
                return
                [
                    .. learners.Select(id => new MemberChange(MemberChangeKind.Promote, id)),
                    .. voters.Select(id => new MemberChange(MemberChangeKind.Remove, id)),
                ];
            case 6:
                return [.. Add(2 + choose.Choose("more", 2))];
            case 7:
                return [new(MemberChangeKind.Remove, leader)];
            case 8:
                return [new(MemberChangeKind.Remove, Any([.. members.Select(member => member.Id)]))];
            case 9 when voters.Length > 1:
                return [new(MemberChangeKind.Demote, Any(voters))];
            case >= 10:
                return [AnyChangeOf(members[choose.Choose("member", members.Count)], choose)];
            default:
                return [];
        }

        NodeId Any(NodeId[] ids) => ids[choose.Choose("member", ids.Length)];
    }

    /// <summary>Many of these do not fit the member's role. A host has one address, so a move keeps it.</summary>
    private static MemberChange AnyChangeOf(Member member, IDecisions choose)
    {
        var ofOperators = Enum.GetValues<MemberChangeKind>().Except([MemberChangeKind.Annotate]);
        var kind = Swarm.Pick(choose, "kind", [.. ofOperators, MemberChangeKind.Move]);
        return kind is MemberChangeKind.AddLearner or MemberChangeKind.Move
            ? new(kind, member.Id, member.Address)
            : new(kind, member.Id);
    }

    /// <summary>Starts new servers, as long as there are unused hosts.</summary>
    private IEnumerable<MemberChange> Add(int count)
    {
        for (; count > 0 && cluster.AddServer() is { } added; count--)
            yield return new(MemberChangeKind.AddLearner, added.Id, added.Address);
    }
}
