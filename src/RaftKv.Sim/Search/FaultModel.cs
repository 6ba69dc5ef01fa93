using RaftKv.Consensus;
using static RaftKv.Sim.Search.DeviationKind;

namespace RaftKv.Sim.Search;

/// <summary>Says which deviations are possible in a state of a cluster, and carries them out.</summary>
internal static class FaultModel
{
    /// <summary>The deviations of one kind that can have an effect now. They have no duration yet.</summary>
    public static IEnumerable<Deviation> Possible(DeviationKind kind, CoreCluster cluster)
    {
        var now = cluster.Now;
        var servers = cluster.Servers.Where(server => IsInvolved(server, cluster)).ToArray();
        var ids = servers.Select(server => server.Raft.Id.Value);
        return kind switch
        {
            Delay or Repeat => (
                from packet in cluster.Network.Packets
                where packet.Due <= now
                select new Deviation(now, kind, packet.Message.From.Value, packet.Message.To.Value)).Distinct(),
            Cut or Stall =>
                from sender in ids
                from receiver in ids
                where sender != receiver
                select new Deviation(now, kind, sender, receiver),
            // With three servers, a pair is cut off if the third one is.
            Isolate =>
                from id in ids
                from other in ids.Prepend(0)
                where other == 0 || (other > id && servers.Length > 3)
                select new Deviation(now, kind, id, other),
            Heal => [new Deviation(now, kind, Server: 1)],
            _ =>
                from server in servers
                where server.IsUp
                from other in OthersOf(kind, server, cluster)
                from count in CountsOf(kind, server)
                select new Deviation(now, kind, server.Raft.Id.Value, other, count),
        };
    }

    /// <summary>Carries out a deviation. In a reduced schedule, it may have become one without an effect.</summary>
    public static void Apply(Deviation deviation, CoreCluster cluster)
    {
        var network = cluster.Network;
        var server = cluster.Servers[deviation.Server - 1];
        switch (deviation.Kind)
        {
            case Delay or Repeat:
                network.Delay(deviation, isCopy: deviation.Kind == Repeat);
                break;
            case Cut:
                network.Cut(deviation.Server, deviation.Other, deviation.Until);
                break;
            case Stall:
                network.Stall(deviation.Server, deviation.Other, deviation.Until);
                break;
            case Isolate:
                network.Isolate(deviation.Server, deviation.Other, deviation.Until);
                break;
            case Heal:
                network.Heal(cluster.Now);
                break;
            case var _ when server.IsUp:
                ApplyToServer(deviation, server, cluster);
                server.Wake();
                break;
        }
    }

    private static void ApplyToServer(Deviation deviation, CoreServer server, CoreCluster cluster)
    {
        var other = new NodeId(deviation.Other);
        switch (deviation.Kind)
        {
            case Crash:
                server.Crash(deviation.Count, deviation.Until);
                break;
            case Pause:
                server.StoppedUntil = deviation.Until;
                break;
            case SlowDisk:
                server.DiskBusyUntil = deviation.Until;
                break;
            case SlowApply:
                server.StateMachineBusyUntil = deviation.Until;
                break;
            case Die:
                server.Crash(survivors: 0, until: CoreServer.Never);
                break;
            case LoseDisk when MayRefill(server, cluster):
                server.LoseDisk();
                cluster.Checks.HasLostNoVote(server.Raft.Id);
                break;
            case LoseDisk when MayLoseVotes(server.Raft, cluster):
                cluster.HasLostVotes = true;
                server.LoseDisk();
                break;
            case BusyLink:
                server.Post(Input.LinkBusy(other, TermOnLink(server.Raft, other)));
                break;
            case RefuseEntry:
                server.Post(Input.EntryRefused(server.Raft.Term));
                break;
            case Spill:
                server.Spill();
                break;
            case SlowClock:
                server.Clock.SetSpeed(100 - CoreSettings.DriftPercent, cluster.Now);
                break;
            case FastClock:
                server.Clock.SetSpeed(100 + CoreSettings.DriftPercent, cluster.Now);
                break;
            case TimeOut when MayClocksJump(cluster):
                server.Clock.JumpTo(server.Raft.NextDeadline, cluster.Now);
                break;
            case Refusal when server.Raft.Leader != NodeId.None:
                server.Post(Input.Gone(server.Raft.Leader));
                break;
            case Write:
                for (var number = 1; number <= deviation.Count; number++)
                    server.Post(cluster.NewWrite(number));
                break;
            case Read or LeaseRead:
                server.Post(Input.Read(cluster.Checks.LastCommitted.Value, byLease: deviation.Kind == LeaseRead));
                break;
            case Snapshot:
                server.TakeSnapshot(server.Raft.AppliedIndex, keptEntries: deviation.Count);
                break;
            case LateSnapshot:
                server.TakeSnapshot(server.Raft.AppliedIndex.Previous, keptEntries: 0);
                break;
            case AnnounceCommit:
                server.Post(Input.AnnounceCommit());
                break;
            case Transfer:
                server.Post(Input.Transfer(0, other));
                break;
            case Demote when cluster.HasLostVotes:
                break;
            case Add or Promote or Demote or Remove or Replace:
                cluster.HasDemoted |= deviation.Kind == Demote;
                server.Post(Input.ChangeMembership(0, ChangesOf(deviation.Kind, other, server.Raft), force: false));
                break;
        }
    }

    /// <summary>The term of the data on a link, if it goes from a leader to its follower; otherwise zero.</summary>
    private static Term TermOnLink(Raft raft, NodeId peer) =>
        raft.Role == Role.Leader || raft.Leader == peer ? raft.Term : Term.Zero;

    private static MemberChange[] ChangesOf(DeviationKind kind, NodeId member, Raft leader) => kind switch
    {
        Add => [new(MemberChangeKind.AddLearner, member, $"{member}")],
        Promote => [new(MemberChangeKind.Promote, member)],
        Demote => [new(MemberChangeKind.Demote, member)],
        Remove => [new(MemberChangeKind.Remove, member)],
        _ =>
        [
            new(MemberChangeKind.Remove, member),
            .. LearnersOf(leader).Select(learner => new MemberChange(MemberChangeKind.Promote, new(learner))),
        ],
    };

    /// <summary>The second servers of a server's deviations; 0 if they need none, and empty if it has none.</summary>
    private static IEnumerable<int> OthersOf(DeviationKind kind, CoreServer server, CoreCluster cluster)
    {
        var raft = server.Raft;
        var leads = raft.Role == Role.Leader;
        var voters = raft.Configuration.Voters.Select(voter => voter.Value);
        var nextId = raft.Configuration.HighestId.Value + 1;
        return kind switch
        {
            Crash or Pause or SlowDisk or SlowApply or SlowClock or FastClock => [0],
            LoseDisk when MayRefill(server, cluster) || MayLoseVotes(raft, cluster) => [0],
            Die when cluster.MayDie(server) => [0],
            Spill when leads && raft.AppliedIndex > raft.Snapshot.Index => [0],
            BusyLink => raft.Followers.Where(peer => raft.IsOverdue(peer.Id, server.Now)).Select(peer => peer.Id.Value),
            RefuseEntry when leads && raft.LastIndex > raft.CommitIndex => [0],
            TimeOut when MayClocksJump(cluster) => [0],
            Refusal when !leads && raft.Leader != NodeId.None => [0],
            Read or LeaseRead when raft.Leader != NodeId.None => [0],
            Snapshot when raft.AppliedIndex > raft.Snapshot.Index => [0],
            LateSnapshot when raft.AppliedIndex > raft.Snapshot.Index.Next => [0],
            AnnounceCommit when raft.HasUnannouncedCommit => [0],
            Write when leads => [0],
            Transfer when leads => voters.Where(voter => voter != raft.Id.Value).Prepend(0),
            Add when leads && nextId <= cluster.Servers.Length => [nextId],
            Promote when leads => LearnersOf(raft),
            Demote when leads => voters,
            Remove when leads => voters.Concat(LearnersOf(raft)),
            Replace when leads && LearnersOf(raft).Any() => voters,
            _ => [],
        };
    }

    private static IEnumerable<int> CountsOf(DeviationKind kind, CoreServer server) => kind switch
    {
        Crash => Enumerable.Range(0, server.Disk.Queued.Count + 1),
        Write => [1, 3],
        Snapshot => [0, 2],
        _ => [0],
    };

    private static IEnumerable<int> LearnersOf(Raft raft) =>
        from member in raft.Configuration.Members
        where member.Role == MemberRole.Learner
        select member.Id.Value;

    /// <summary>Whether a server is more than a spare one that nobody has asked for.</summary>
    private static bool IsInvolved(CoreServer server, CoreCluster cluster) =>
        cluster.Servers.Any(each => each.Raft.Configuration.HighestId >= server.Raft.Id);

    /// <summary>Only leases rely on clocks.</summary>
    private static bool MayClocksJump(CoreCluster cluster) => cluster.Settings.LeaseTakers == 0;

    /// <summary>
    /// A learner may lose its disk until it has stored a promotion, or one is committed. After that, a late append from
    /// its time as a learner could give a log to a voter that has lost its votes. Consensus/README.md names that limit.
    /// </summary>
    private static bool MayRefill(CoreServer server, CoreCluster cluster) =>
        !server.Raft.IsBlank && (!cluster.HasHadVote(server.Raft.Id) || IsDemotedFounder(server.Raft, cluster));

    /// <summary>No late append can refill a founder. Only servers that have missed its demotion count on it.</summary>
    private static bool IsDemotedFounder(Raft raft, CoreCluster cluster) =>
        raft.Id.Value <= cluster.Settings.Voters && raft.ConfigurationIndex <= raft.CommitIndex
        && raft.Configuration.Find(raft.Id)?.Role == MemberRole.Learner
        && cluster.Servers.All(
            each => !each.Raft.Configuration.IsVoter(raft.Id) || each.Raft.LastIndex < raft.ConfigurationIndex);

    /// <summary>
    /// One founding voter of at least three may lose its disk. The checks never let it vote again. As a learner it
    /// would get a new log and could be promoted, so a run has no demotion then.
    /// </summary>
    private static bool MayLoseVotes(Raft raft, CoreCluster cluster) =>
        cluster is { HasLostVotes: false, HasDemoted: false, Settings.Voters: >= 3 }
        && raft.Id.Value <= cluster.Settings.Voters;
}
