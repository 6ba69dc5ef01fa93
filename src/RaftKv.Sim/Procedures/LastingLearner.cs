using RaftKv.Consensus;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Procedures;

/// <summary>
/// Gives the cluster a member without a vote, which the operator leaves alone: a demoted voter, or a new member that
/// is never promoted. During each procedure it runs, lags or is down. No quorum needs it, so that can last.
/// </summary>
/// <param name="site">The site.</param>
/// <param name="members">Demotes a voter.</param>
/// <param name="add">Adds a machine as a learner, and starts its node.</param>
internal sealed class LastingLearner(Site site, MemberProcedures members, Action<Machine> add)
{
    public void During(Action procedure)
    {
        if (site.Cluster.Learner is null && site.Often("leaves a learner"))
            Create();
        if (site.Cluster.Learner is { } learner)
            site.Troubles.OfLearner = Neglect(learner);
        procedure();
        site.Troubles.HelpLearner();
    }

    private void Create()
    {
        var cluster = site.Cluster;
        site.Settle();
        var voters = cluster.Nodes.FindAll(KnownCluster.IsVoter);
        if (voters.Count >= 3 && site.Choose.Choose("demotes", voters.Count == 3 ? 4 : 1) == 0)
        {
            members.ChangeVote(site.Pick(voters), MemberChangeKind.Demote);
        }
        else if (cluster.Shards == 0 && site.Spare() is { } spare)
        {
            add(spare);
            cluster.Learner = spare;
        }
    }

    /// <returns>Ends the trouble; null if there is none.</returns>
    private Action? Neglect(Machine learner)
    {
        switch (site.Choose.Choose("learner", 4))
        {
            case 0 when learner.Host.IsRunning:
                site.Say($"acts while the learner {learner.Address} is down");
                learner.Host.Crash(learner.LosesPower);
                return learner.Host.StartIfDown;
            case 1:
                return site.DelayMessagesTo(learner);
            default:
                return null;
        }
    }
}
