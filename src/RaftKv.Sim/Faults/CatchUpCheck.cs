using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Fills a store at rest far beyond the memory of its log, while a follower is cut off. The follower must then catch up
/// while a client writes, although each restore takes time by its size, and although its connections break. In half of
/// the runs it is a learner, for whose vote an operator asks all the time.
/// </summary>
internal sealed class CatchUpCheck(SimWorld world, SimCluster cluster, LargeStore store)
{
    public const string Property = "a large store catches up under writes";

    /// <summary>The bytes that the follower restores in the time of one write.</summary>
    private const int RestoredBytesPerWrite = 3 * LargeStore.ValueBytes;

    /// <summary>The first snapshot may be one that the leader began to send while the follower was cut off.</summary>
    private const int MostRestores = 2;

    private readonly List<(long AtWrite, TaskCompletionSource End)> _delays = [];
    private bool _hasCaughtUp;

    public void Run()
    {
        store.RestartWithSmallLog();
        var follower = Swarm.Pick(world.Choose, "follower", [.. store.Members.Where(store.CanSpare)]);
        var replica = store.ServerOn(follower)!.Replica;
        var awaitsVote = world.Choose.Choose("learner", 2) == 1;
        store.StartWriter(store.Members.Where(member => member != follower));
        cluster.SetLinks(follower.Host, isUp: false);
        // This leader would keep all entries for the follower. The next one has never heard it.
        if (store.Leader is { } leader)
            LargeStore.Restart(cluster.MachineOf(leader));
        store.Write(LargeStore.Values);
        if (awaitsVote)
        {
            // Until then, the leader of a shard would promote it again.
            world.Sleep(store.ElectionTimeout);
            RequireRole(replica.Raft.Id, MemberChangeKind.Demote, MemberRole.Learner);
        }

        cluster.Reconnect(follower.Host);
        BreakConnections(follower);
        RequireCatchUp(follower, replica, awaitsVote);
        if (awaitsVote)
            RequireRole(replica.Raft.Id, MemberChangeKind.Promote, MemberRole.Voter);
        store.RequireNoSpill();
    }

    private static void BreakConnections(Machine machine)
    {
        foreach (var connection in machine.Host.Connections.ToArray())
            connection.Break();
    }

    private void RequireRole(NodeId member, MemberChangeKind kind, MemberRole role)
    {
        var end = world.Now + Waiting.Patience;
        while (store.Group.Members!.Find(member)?.Role != role)
        {
            if (world.Now > end)
                world.Fail(Property, $"{member} does not become a {role}; {cluster.DescribeFollowers()}");
            Ask(new MemberChange(kind, member));
            world.Sleep(store.Pause);
        }
    }

    private void Ask(MemberChange change)
    {
        if (store.Leader is { } leader)
            cluster.MachineOf(leader).Host.Post(() => _ = leader.Replica.ChangeMembershipAsync([change]));
    }

    private void RequireCatchUp(Machine follower, Replica<KvResult> replica, bool awaitsVote)
    {
        var restores = new List<Term>();
        replica.SnapshotInstalled += () => restores.Add(replica.Raft.Term);
        // A restore waits twice.
        replica.HoldRestores(() => _hasCaughtUp ? Task.CompletedTask : DelayFor(replica.Snapshots.NewestBytes / 2));
        var breaksAt = store.Writes + world.Choose.Choose("connections break", LargeStore.Values);
        for (var goal = store.Group.Checks.LastCommitted; replica.Applied < goal; world.Sleep(store.Pause))
        {
            // Each leader has its own spill.
            if (restores.Count(term => term == replica.Raft.Term) > MostRestores
                || store.Writes > LargeStore.MostWrites)
                world.Fail(Property, $"{replica.Raft.Id} has restored {restores.Count} snapshots during "
                    + $"{store.Writes - LargeStore.Values} writes, and is still behind; {cluster.DescribeFollowers()}");
            goal = store.Group.Checks.LastCommitted;
            if (awaitsVote && replica.State.IsRestoring)
            {
                cluster.Situations.Reach(Situation.PromotionDuringRestore);
                Ask(new MemberChange(MemberChangeKind.Promote, replica.Raft.Id));
            }

            store.Write();
            if (store.Writes == breaksAt)
                BreakConnections(follower);
            EndDelays(store.Writes);
        }

        _hasCaughtUp = true;
        EndDelays(long.MaxValue);
    }

    /// <summary>Measures a restore in writes, so that it has the same weight on all links and disks.</summary>
    private Task DelayFor(long bytes)
    {
        var end = new TaskCompletionSource();
        _delays.Add((store.Writes + 1 + (bytes / RestoredBytesPerWrite), end));
        return end.Task;
    }

    private void EndDelays(long write)
    {
        foreach (var (_, end) in _delays.FindAll(delay => delay.AtWrite <= write))
            end.TrySetResult();
    }
}
