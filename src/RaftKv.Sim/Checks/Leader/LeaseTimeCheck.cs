using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks the time of leases and sessions during one leadership. That time stands still without a leader, and an idle
/// leader records it, so that the next election adds little to a lease. Create it when the server is elected.
/// </summary>
internal sealed class LeaseTimeCheck(KvServer server)
{
    public const string StandsStill = "the time of leases stands still without a leader";
    public const string Recorded = "an idle leader records the time of leases";

    private readonly Raft _raft = server.Replica.Raft;
    private readonly TimeProvider _time = server.Node.Time;
    private readonly long _electedAt = server.Node.Time.GetTimestamp();
    private long? _inheritedMs;
    private (LogIndex Last, long At) _lastTurn;
    private TimeSpan _idle;

    private bool IsIdle => _raft.LastIndex == _lastTurn.Last && server.Replica.Applied == _raft.LastIndex
        && _raft.Successor == NodeId.None && !server.Replica.Snapshots.IsSaving;

    /// <summary>Call this after the leader has applied an entry of its own term.</summary>
    public void Applied()
    {
        var nowMs = server.StateMachine.TimeMs;
        _inheritedMs ??= nowMs;
        var advanced = TimeSpan.FromMilliseconds(nowMs - _inheritedMs.Value);
        var led = _time.GetElapsedTime(_electedAt);
        if (advanced > led + LeaseLife.Rounding)
        {
            throw new InvariantViolationException(StandsStill, $"{_raft.Id} has led for {Seconds.Duration(led)}, "
                + $"but has moved the time of the log by {Seconds.Duration(advanced)}");
        }
    }

    public void TurnEnded()
    {
        // A pause counts as one heartbeat, because the leader could not act meanwhile.
        var passed = _time.GetElapsedTime(_lastTurn.At);
        var counted = passed < _raft.Options.HeartbeatInterval ? passed : _raft.Options.HeartbeatInterval;
        _idle = IsIdle && server.StateMachine.LeaseCount > 0 ? _idle + counted : TimeSpan.Zero;
        _lastTurn = (_raft.LastIndex, _time.GetTimestamp());

        var late = _idle - _raft.Options.ElectionTimeout;
        if (late <= TimeSpan.FromSeconds(1))
            return;
        var shortestMs = server.StateMachine.State.Leases.All.Min(lease => lease.TtlMs);
        if (late.TotalMilliseconds > shortestMs / 10)
        {
            throw new InvariantViolationException(Recorded, $"{_raft.Id} has written no entry for "
                + $"{Seconds.Duration(_idle)}, although a lease of {shortestMs} ms exists");
        }
    }
}
