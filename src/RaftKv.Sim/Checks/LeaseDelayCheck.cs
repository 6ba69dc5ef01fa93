using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks how much an election would add to the leases. The next leader goes on from the time in the log, so it adds
/// all that this one has not recorded. Only the time in which a leader has nothing else to do counts against it.
/// </summary>
internal sealed class LeaseDelayCheck(KvServer server)
{
    public const string Property = "an election adds little to a lease";

    private static readonly TimeSpan _leastExtension = TimeSpan.FromSeconds(1);

    private readonly Raft _raft = server.Replica.Raft;
    private (long Ticks, long RecordedMs, long DueMs) _last;
    private TimeSpan _unrecorded;
    private TimeSpan _overdue;

    private bool IsIdle => server.Replica.Applied == _raft.LastIndex && _raft.DurableIndex == _raft.LastIndex
        && _raft.Successor == NodeId.None && !server.Replica.Snapshots.IsSaving && !server.Replica.Disk.IsLogFull;

    public void TurnEnded()
    {
        var store = server.StateMachine;
        if (_raft.Role != Role.Leader || store.LeaseCount == 0)
        {
            _unrecorded = _overdue = TimeSpan.Zero;
            return;
        }

        // A leader has a turn for each heartbeat. During a longer gap, its process stood still.
        var gap = Math.Min(_raft.Now - _last.Ticks, _raft.Options.HeartbeatInterval.Ticks);
        var idle = TimeSpan.FromTicks(IsIdle ? Math.Max(0, gap) : 0);
        var recorded = TimeSpan.FromMilliseconds(Math.Max(0, store.TimeMs - _last.RecordedMs));
        _unrecorded = _unrecorded + idle > recorded ? _unrecorded + idle - recorded : TimeSpan.Zero;

        var dueMs = store.NextLeaseDueMs;
        var isDue = dueMs == _last.DueMs && dueMs < store.TimeMs + _unrecorded.TotalMilliseconds;
        _overdue = isDue ? _overdue + idle : TimeSpan.Zero;
        _last = (_raft.Now, store.TimeMs, dueMs);

        RequireShort(_unrecorded, "has not recorded the time");
        RequireShort(_overdue, "has not ended a lease that is due");
    }

    private void RequireShort(TimeSpan delay, string omission)
    {
        var extension = delay - _raft.Options.ElectionTimeout;
        if (extension <= _leastExtension)
            return;
        var ttl = TimeSpan.FromMilliseconds(server.StateMachine.State.Leases.All.Min(lease => lease.TtlMs));
        if (extension > ttl / 10)
        {
            throw new InvariantViolationException(Property, $"the idle leader {_raft.Id} {omission} for "
                + $"{Seconds.Duration(delay)}, and the shortest TTL is {Seconds.Duration(ttl)}");
        }
    }
}
