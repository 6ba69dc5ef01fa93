using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Checks that a leader adds to the time of leases and sessions only the time for which it has led.</summary>
internal sealed class LeaseTimeCheck(KvServer server)
{
    public const string StandsStill = "the time of leases stands still without a leader";

    private readonly Raft _raft = server.Replica.Raft;
    private (Term Term, long ElectedAt)? _leadership;
    private long? _inheritedMs;

    /// <summary>Call this as soon as the role or the term has changed.</summary>
    public void Observe()
    {
        if (_raft.Role == Role.Leader && _leadership?.Term == _raft.Term)
            return;
        _leadership = _raft.Role == Role.Leader ? (_raft.Term, server.Node.Time.GetTimestamp()) : null;
        _inheritedMs = null;
    }

    public void Applied(in LogEntry entry)
    {
        if (_leadership is not var (term, electedAt) || entry.Term != term)
            return;
        var nowMs = server.StateMachine.TimeMs;
        _inheritedMs ??= nowMs;
        var advanced = TimeSpan.FromMilliseconds(nowMs - _inheritedMs.Value);
        var led = server.Node.Time.GetElapsedTime(electedAt);
        if (advanced > led + LeaseLife.Rounding)
        {
            throw new InvariantViolationException(StandsStill, $"{_raft.Id} has led for {Seconds.Duration(led)}, "
                + $"but has moved the time of the log by {Seconds.Duration(advanced)}");
        }
    }
}
