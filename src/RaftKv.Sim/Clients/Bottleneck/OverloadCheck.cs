using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Writes come at a third of the capacity, whether or not the earlier ones were answered. After a burst, a transfer of
/// the leadership and the leader's death, they must be served again while the bottleneck lasts.
/// </summary>
internal sealed class OverloadCheck(BottleneckRig rig)
{
    private const int StepsPerWrite = 3;
    private const int WritesInRow = 3;

    /// <summary>The elections that one change of the leader may take, because votes can split.</summary>
    private const int MostElections = 6;

    /// <summary>The candidate's vote, the voter's, and the first entry, each behind an earlier flush.</summary>
    private const int FlushesPerElection = 6;

    /// <summary>A Clerk tries the dead leader once or twice, and pauses.</summary>
    private static readonly TimeSpan _timeToFindLeader = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _shortBacklog = TimeSpan.FromSeconds(2);

    private TimeSpan _disturbedAt;
    private int _servedInRow;

    /// <summary>The time that the bottleneck needs for one write.</summary>
    private TimeSpan Step => rig.HasNarrowLinks ? rig.Settings.Step : rig.Settings.SlowFlush;

    private TimeSpan Interval => Step * StepsPerWrite;

    private TimeSpan ElectionTime => (2 * rig.ElectionTimeout) + (FlushesPerElection * rig.Settings.SlowFlush);

    public void Run()
    {
        foreach (var host in rig.HasNarrowLinks ? [] : rig.Cluster.Hosts)
        {
            host.DiskFaults.MeanLatency = rig.Settings.SlowFlush / 100;
            host.DiskFaults.LeastFlushTime = rig.Settings.SlowFlush;
        }

        rig.Begin(WriteSteadilyAsync);
        if (rig.HasNarrowLinks)
            CheckBurst();
        else
            CheckSlowDisks();
        // With several groups the leaders would move back.
        if (rig.Cluster.SideGroups.Count > 0)
            return;
        if (rig.Settings.Place != BottleneckPlace.ClientLinks)
            CheckTransfer();
        CheckDeath();
    }

    private void CheckBurst()
    {
        var terms = rig.Terms;
        var referredPuts = rig.ReferredPuts;
        var backlog = AddBacklog(rig.Settings.Burst);
        // At their deadline, a client drops the writes that it has not given to a connection.
        var sent = rig.Settings.Deadline + ((_shortBacklog + Step) * rig.Settings.Connections);
        var isDropped = rig.Settings.Place == BottleneckPlace.ClientLinks && sent < backlog;
        RequireRecovery("a burst", isDropped ? sent : backlog);
        rig.RequireSameTerms(terms, "a burst");
        // A call that misses its deadline in a queue is no reason to look for another leader.
        rig.Require(
            rig.ReferredPuts == referredPuts, "work that progresses is not repeated",
            $"a burst has sent {rig.ReferredPuts - referredPuts} puts to followers, although the leader stayed");
    }

    /// <summary>Once slow flushes are usual, a leader stays although its followers finish theirs first.</summary>
    private void CheckSlowDisks()
    {
        RequireRecovery("the slowing of the disks", MostElections * ElectionTime);
        var terms = rig.Terms;
        var disk = rig.Leader.Host.DiskFaults;
        var longerFlush = Step * 1.25;
        disk.LeastFlushTime = longerFlush;
        // The second write just misses the flush of the first.
        AddBacklog(Step);
        rig.World.Sleep(Step / 10);
        AddBacklog(Step);
        rig.World.Sleep(2 * longerFlush);
        disk.LeastFlushTime = Step;
        rig.RequireSameTerms(terms, "a write that waits for two flushes");
    }

    private void CheckTransfer()
    {
        var leader = rig.Leader;
        var successor = rig.Followers.First();
        var backlog = AddBacklog(_shortBacklog);
        rig.World.Sleep(backlog / 4);
        TransferStatus? status = null;
        leader.Post(async server => status = await server.Replica.TransferAsync(successor.Member.Id));
        RequireRecovery("a transfer", (2 * backlog) + ElectionTime);
        rig.Require(
            status == TransferStatus.Done && rig.Leader == successor, "a transfer outlasts a backlog",
            $"the transfer to {successor.Address} ends with {status}, and {rig.Leader.Address} leads");
    }

    private void CheckDeath()
    {
        var terms = rig.Terms;
        foreach (var follower in rig.Followers.Take(rig.Settings.HasUnlikeDisks ? rig.Cluster.Hosts.Count / 2 : 0))
            follower.Host.DiskFaults.LeastFlushTime = TimeSpan.Zero;
        var backlog = AddBacklog(_shortBacklog);
        rig.World.Sleep(backlog / 4);
        rig.Leader.Host.Crash(rig.Settings.LosesPower);
        RequireRecovery("the leader's death", backlog + (MostElections * ElectionTime) + _timeToFindLeader);
        rig.Require(
            rig.Terms - terms <= MostElections, "an election completes behind a bottleneck",
            $"the leader's death has caused {rig.Terms - terms} new terms");
    }

    /// <summary>Begins writes that fill a narrow link for at least this time.</summary>
    /// <returns>The time that the bottleneck needs for them.</returns>
    private TimeSpan AddBacklog(TimeSpan time)
    {
        var writes = (int)Math.Ceiling(time / Step);
        foreach (var writer in Enumerable.Range(0, writes))
            rig.Begin(() => rig.Client.PutAsync(writer, rig.ValueBytes));
        return rig.HasNarrowLinks ? Step * writes : Step;
    }

    /// <param name="cause">What has just happened.</param>
    /// <param name="lostTime">The time for which this keeps the bottleneck from the steady writes.</param>
    private void RequireRecovery(string cause, TimeSpan lostTime)
    {
        rig.Say($"the clients wait for the end of {cause}");
        _disturbedAt = rig.World.Now;
        _servedInRow = 0;
        // A link works off its backlog with the share that the steady writes leave. One flush takes all of it.
        var spareShare = rig.HasNarrowLinks ? BottleneckRig.LeastShareOfLink - (1.0 / StepsPerWrite) : 1;
        var limit = (lostTime / spareShare) + (Interval * (WritesInRow + 1));
        rig.Require(
            rig.World.RunUntil(() => _servedInRow >= WritesInRow, limit), "an overload ends with its cause",
            $"{Seconds.Duration(limit)} after {cause}, writes at a third of the capacity still fail or queue");
    }

    private async Task WriteSteadilyAsync()
    {
        for (var writer = 0; ; writer = (writer + 1) % rig.Settings.Writers)
        {
            Write(writer);
            await rig.DelayAsync(Interval);
        }
    }

    /// <summary>A write counts as served if it succeeds before the next one begins.</summary>
    private void Write(int writer) => rig.Begin(async () =>
    {
        var began = rig.World.Now;
        var isServed = await rig.Client.PutAsync(writer, rig.ValueBytes) && rig.World.Now - began <= Interval;
        _servedInRow = isServed && began >= _disturbedAt ? _servedInRow + 1 : 0;
    });
}
