namespace RaftKv.Consensus;

// A server whose disk hangs must not lead or start an election.
public sealed partial class Raft
{
    /// <summary>How many election timeouts a write may take before the disk counts as hanging.</summary>
    private const int DiskPatience = 3;

    /// <summary>Another server may need to end one flush before it begins ours, and its disk may be slower.</summary>
    private const int FlushesPerResponse = 4;

    /// <summary>The most election timeouts to which slow disks stretch a wait.</summary>
    private const int MostDiskStretch = 20;

    private readonly Func<NodeId, long> _answeredAt;

    /// <summary>The age of the oldest write that is not durable, in ticks.</summary>
    public long DiskDelay(long now) => _durability.OldestDelay(now);

    /// <summary>
    /// How many election timeouts to wait for a response that needs a flush: 1, unless this server's disk is slow.
    /// </summary>
    internal long DiskStretch =>
        Math.Min(1 + (_durability.FlushTicks * FlushesPerResponse / _options.ElectionTimeout.Ticks), MostDiskStretch);

    private bool DiskHangs => _durability.IsStuck(_now, _options.ElectionTimeout.Ticks * DiskPatience);

    /// <summary>
    /// Transfers leadership if this server's disk hangs, another voter has stored more than this disk, and the others
    /// are a quorum without this server. If all disks are slow, another leader would be no better. If no server takes
    /// over in time, the leader steps down.
    /// </summary>
    private void LeaveHangingDisk(bool isTimedOut)
    {
        if (Successor != NodeId.None || !DiskHangs
            || Configuration.Reached(_answeredAt) <= _now - _options.ElectionTimeout.Ticks
            || Follower(BestSuccessor()) is not { } successor || successor.Match <= DurableIndex)
        {
            return;
        }

        if (isTimedOut)
        {
            StepDown(NoticeKind.DiskHangs, value: DiskDelay(_now));
            return;
        }

        Report(NoticeKind.DiskHangs, successor.Id, DiskDelay(_now));
        BeginTransfer(successor.Id, NoCaller);
    }

    /// <summary>Waits for another election timeout, because this server cannot vote for itself now.</summary>
    private void PostponeElection()
    {
        ForgetLeader();
        Role = Role.Follower;
        _electionTimer.Restart(_now);
    }
}
