using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Makes each member apply late for as long as it leads, as the work for clients can. Every leader then sees faster
/// followers, but no hand-over helps. The leaders may try that, but they must try it less and less often.
/// </summary>
/// <remarks>The check compares the end of the fault with its beginning, so it knows no pause of the product.</remarks>
internal sealed class SlowLeaders(SimWorld world, PlainCluster cluster, Situations situations)
{
    private const int StepsPerTimeout = 10;

    /// <summary>A leader is late enough to refuse writes, but it never stands still.</summary>
    private const int StepsOfLag = 15;

    /// <summary>The fault has three periods of this length.</summary>
    private const int TimeoutsOfPeriod = 40;

    /// <summary>The highest commit index at each of the last steps, the oldest one first.</summary>
    private readonly Queue<LogIndex> _commits = new([LogIndex.Zero]);
    private readonly HashSet<Machine> _deposed = [];
    private Machine? _leader;
    private bool _isOver;

    public void Run()
    {
        _leader = cluster.Leader;
        foreach (var replica in cluster.Machines.Select(machine => machine.Server!.Replica))
            replica.HoldEntries(() => _isOver || replica.Raft.Role != Role.Leader || replica.Applied < _commits.Peek());
        cluster.Post(WriteAsync);

        var first = CountChangesOfPeriod();
        if (_deposed.Count > 1)
            situations.Reach(Situation.SeveralLeadersHandOver);
        CountChangesOfPeriod();
        var last = CountChangesOfPeriod();
        _isOver = true;
        if (2 * last > first)
        {
            world.Fail(HandOverPace.Property, $"each leader applies slowly, and the leader changes {first} times in "
                + $"the first {TimeoutsOfPeriod} election timeouts of that, and still {last} times in the last ones");
        }
    }

    private int CountChangesOfPeriod()
    {
        var changes = 0;
        for (var step = 0; step < TimeoutsOfPeriod * StepsPerTimeout; step++)
        {
            _commits.Enqueue(cluster.Machines.Max(machine => machine.Server!.Replica.Raft.CommitIndex));
            if (_commits.Count > StepsOfLag)
                _commits.Dequeue();
            foreach (var machine in cluster.Machines)
                ((IReplicaLoop)machine.Server!.Replica).ScheduleTurn();
            world.Sleep(cluster.Timeout / StepsPerTimeout);
            if (cluster.Leader is not { } leader || leader == _leader)
                continue;
            if (_leader is not null)
                _deposed.Add(_leader);
            _leader = leader;
            changes++;
        }

        return changes;
    }

    private async Task WriteAsync()
    {
        var clerk = cluster.NewClerk(first: 0);
        while (!_isOver)
        {
            await clerk.PutAsync("key", "value");
            await Task.Delay(cluster.Timeout / StepsPerTimeout, cluster.ClientHost.Platform!.Time);
        }
    }
}
