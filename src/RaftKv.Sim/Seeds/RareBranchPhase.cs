using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>The last phase of a seed. It aims the faults of a new cluster at one <see cref="RareBranch"/>.</summary>
internal sealed class RareBranchPhase(SimWorld world, Situations situations)
{
    private const int TimeoutsToRecover = 15;

    private readonly PlainCluster _cluster = new(world, members: 3);

    private TimeSpan Timeout => _cluster.Timeout;

    public void Run(RareBranch branch)
    {
        _cluster.Start();
        var leader = Swarm.Pick(world.Choose, "leader", [.. _cluster.Machines]);
        var follower = Swarm.Pick(world.Choose, "follower", [.. _cluster.Machines.Where(each => each != leader)]);
        _cluster.ChooseLeader(leader);
        new MemberClaims(world, _cluster).Watch();
        world.Sleep(world.Choose.Between("the aimed fault begins", Timeout / 10, Timeout));
        var counters = new CounterScripts(world, _cluster, situations);
        Action script = branch switch
        {
            RareBranch.LostPlacement => counters.LosePlacement,
            RareBranch.OutvotedBuild => counters.OutvoteNewBuild,
            RareBranch.MixedBuilds => counters.MixBuilds,
            RareBranch.Batch => counters.FillBatch,
            RareBranch.WipedDemotedVoter => () => WipeDemotedVoter(leader, follower),
            RareBranch.Removal => () => Remove(follower),
            RareBranch.MissedRemoval => () => RemoveUnheard(follower),
            RareBranch.LostTransfer => () => LoseTransfer(leader, follower),
            RareBranch.SlowLeaders => new SlowLeaders(world, _cluster, situations).Run,
            RareBranch.ChangeBetweenPolls => () => ChangeBetweenPolls(leader, follower),
            RareBranch.FailedRestore => counters.FailRestore,
            _ => throw new InvalidOperationException($"{branch} has no script."),
        };
        script();
    }

    /// <summary>Only a snapshot from after the demotion may fill it, and no write brings one about.</summary>
    private void WipeDemotedVoter(Machine leader, Machine follower)
    {
        Change(MemberChangeKind.Demote, follower);
        world.Sleep(world.Choose.Between("the disk is lost", TimeSpan.Zero, Timeout));
        follower.Stop();
        follower.Disk.Volume.Wipe();
        follower.Start(shards: 0, joins: true, _cluster.Machines);
        var committed = leader.Server!.Replica.Applied;
        if (!world.RunUntil(() => follower.Server?.Replica.Applied >= committed, Timeout * TimeoutsToRecover))
            world.Fail("progress after the faults", $"{follower.Host} was demoted and wiped, and gets no data");
        situations.Reach(Situation.DemotedVoterRefilled);
    }

    private void ChangeBetweenPolls(Machine leader, Machine follower)
    {
        var server = follower.Server!;
        var from = leader.Server!.StateMachine.Revision + 1;
        new Hiccups(world, _cluster).HoldEntries(server, Timeout / 2);
        _cluster.Await("a put", () => _cluster.NewClerk(leader.Id - 1).PutAsync("watched", "new").AsTask());
        world.Await("a commit", () => server.Replica.Raft.CommitIndex >= leader.Server!.Replica.Raft.CommitIndex);
        var changes = Poll();
        world.Await("the end of a lag", () => server.StateMachine.Revision >= from);
        if (changes == 0)
            situations.Reach(Situation.ChangeBetweenPolls);
        if (Poll() != 1)
            world.Fail(UndisturbedClients.Property, $"a watch at {follower.Host} misses a change between two polls");

        int Poll()
        {
            var request = KvRequest.Watch(KvScan.Of("watched"), from, Timeout / 100);
            var options = new ReadOptions { Servers = [follower.Address] };
            return _cluster.Await("a poll", () => _cluster.NewClerk(0).ReadAsync(request, options).AsTask())
                .Events!.Changes.Count;
        }
    }

    private void Remove(Machine follower)
    {
        Change(MemberChangeKind.Remove, follower);
        RequireKnowledgeOfRemoval(follower, Timeout);
        situations.Reach(Situation.RemovedMemberTold);
    }

    private void RemoveUnheard(Machine follower)
    {
        var faults = new SickMembers(world, _cluster.Hosts, Timeout);
        var reconnect = faults.Begin(follower, Sickness.CutOff, Timeout * 3, world.Choose);
        Change(MemberChangeKind.Remove, follower);
        world.Sleep(Timeout * 3);
        reconnect();
        RequireKnowledgeOfRemoval(follower, Timeout * TimeoutsToRecover);
        situations.Reach(Situation.MissedRemovalNoticed);
    }

    private void RequireKnowledgeOfRemoval(Machine member, TimeSpan limit)
    {
        if (!world.RunUntil(() => MemberClaims.KnowsOfRemoval(member.Server!), limit))
            world.Fail(MemberClaims.Property, $"{member.Host} does not learn of its removal in time");
    }

    private void LoseTransfer(Machine leader, Machine follower)
    {
        int? named = Swarm.Often(world.Choose, "named successor") ? follower.Id : null;
        Task<bool>? transfer = null;
        _cluster.Post(() => transfer = TransferAsync(named));
        world.Await("a transfer", () => _cluster.Leader != leader);
        var successor = _cluster.Machines.MaxBy(each => (each.Server!.Replica.Raft.Term, each != leader))!;
        // The votes may have arrived in the same instant.
        HashSet<Machine?> leaders = [_cluster.Leader];
        successor.Host.Crash(isPowerLoss: false);
        world.Await("the answer to a transfer", () =>
        {
            leaders.Add(_cluster.Leader);
            return transfer!.IsCompleted;
        });
        var hasMoved = named is null ? leaders.Except([null, leader]).Any() : leaders.Contains(follower);
        if (transfer!.Result && !hasMoved)
            world.Fail(MemberClaims.Property, $"{leader.Host} says that its transfer has succeeded, but "
                + $"{successor.Host} has crashed as a candidate, and {_cluster.Leader?.Host} leads");
        situations.Reach(Situation.SuccessorLosesElection);
    }

    /// <returns>Whether the cluster has reported success.</returns>
    private async Task<bool> TransferAsync(int? successor)
    {
        try
        {
            await _cluster.NewClerk(first: 0).TransferLeadershipAsync(successor);
            return true;
        }
        catch (ClerkException)
        {
            return false;
        }
    }

    private void Change(MemberChangeKind kind, Machine member)
    {
        var first = _cluster.Hosts.ToList().IndexOf(_cluster.Leader!.Host);
        _cluster.Await(
            "a change of the members",
            () => _cluster.NewClerk(first).ChangeMembersAsync([new(kind, member.Member.Id)]).AsTask());
    }
}
