using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Adds members beside <see cref="DirectoryFaults"/>, one after the other, without waiting for calm. A second cluster
/// of the same name may have added them, too.
/// </summary>
internal sealed class ClusterGrowth(
    SimWorld world, SimCluster cluster, SeedConfiguration configuration, DirectorySettings settings)
    : FaultInjector(world, Lanes.Cluster.Procedures)
{
    private Machine? _second;

    private int LastId => configuration.Nodes + settings.Joiners;

    public override void Start()
    {
        if (settings.HasSecondCluster)
            Begin(StartSecondCluster);
        Step();
    }

    public override void Stop()
    {
        base.Stop();
        _second?.Stop();
    }

    private void StartSecondCluster()
    {
        _second = cluster.NewMachine(DirectorySettings.SecondLeader, id: 1);
        var joiners = Enumerable.Range(configuration.Nodes + 1, settings.Joiners)
            .Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Learner));
        _second.Install(shards: 0, FirstStart.Founds(new Configuration([_second.Member, .. joiners])), others: []);
        _second.Host.Start();
    }

    /// <summary>After the faults, this only adds the member that has started already.</summary>
    private void Step()
    {
        var newest = cluster.Machines[^1].Member;
        var isAdded = cluster.Current.Groups[0].Members?.Find(newest.Id) is not null;
        if (IsStopped && isAdded)
            return;
        if (isAdded && newest.Id.Value < LastId)
            cluster.AddServer();
        if (cluster.Leader(Choose) is { } leader && NextChange(leader.Server!.Replica.Raft.Configuration) is { } change)
            cluster.ChangeMembership(leader, [change]);
        EvenLater(Choose.Between("pause", TimeSpan.Zero, configuration.ElectionTimeout), Step);
    }

    private MemberChange? NextChange(Configuration members)
    {
        var newest = cluster.Machines[^1].Member;
        var asksForVote = settings.Command == StartCommand.Etcd;
        if (members.Find(newest.Id) is null)
        {
            var profile = new MemberProfile("", UsesTls: false) { AwaitsVote = GetsVote(newest) };
            return new(MemberChangeKind.AddLearner, newest.Id, newest.Address)
            {
                Note = asksForVote ? profile.ToNote() : null,
            };
        }

        Member[] due = [.. members.Members.Where(member => member.Role == MemberRole.Learner && GetsVote(member))];
        if (asksForVote || IsStopped || due.Length == 0)
            return null;
        return new(MemberChangeKind.Promote, Choose.One(due).Id);
    }

    private bool GetsVote(Member joiner) => !settings.KeepsLearner || joiner.Id.Value < LastId;
}
