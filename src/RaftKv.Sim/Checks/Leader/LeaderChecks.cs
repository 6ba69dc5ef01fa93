using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Runs the checks of each leadership of one server, and judges its hand-overs for being slow.</summary>
/// <param name="server">The server.</param>
/// <param name="appliedBy">Returns the last entry that a member has ever applied.</param>
internal sealed class LeaderChecks(KvServer server, Func<NodeId, LogIndex> appliedBy)
{
    public const string HandOver = "a leader hands over only to a faster voter, and rarely";

    // The pauses between two hand-overs, in election time-outs.
    private const int FirstPause = 10;
    private const int LongestPause = 640;

    private readonly Raft _raft = server.Replica.Raft;
    private (Term Term, LeaseTimeCheck Time, OverloadCheck Overload)? _leadership;
    private (long At, TimeSpan Pause)? _lastHandOver;

    /// <summary>Call this as soon as the role or the term has changed.</summary>
    public void Observe()
    {
        if (_raft.Role != Role.Leader)
            _leadership = null;
        else if (_leadership?.Term != _raft.Term)
            _leadership = (_raft.Term, new LeaseTimeCheck(server), new OverloadCheck(server));
    }

    public void Applied(in LogEntry entry)
    {
        if (_leadership is var (term, time, _) && entry.Term == term)
            time.Applied();
    }

    public void TurnEnded()
    {
        if (_leadership is not var (_, time, overload) || server.Replica.IsStopped)
            return;
        time.TurnEnded();
        overload.TurnEnded();
    }

    /// <summary>Call this when the leader gives way because it applies too slowly.</summary>
    public void HandsOver(NodeId successor)
    {
        var timeout = _raft.Options.ElectionTimeout;
        var behind = _leadership?.Overload.Behind ?? TimeSpan.Zero;
        if (behind < timeout / 2)
            throw Broken(successor, $"it has been behind for only {Seconds.Duration(behind)}");
        if (appliedBy(successor) <= server.Replica.Applied)
            throw Broken(successor, $"that has applied only entry {appliedBy(successor)}");

        var pause = timeout * FirstPause;
        if (_lastHandOver is var (at, lastPause))
        {
            var passed = server.Node.Time.GetElapsedTime(at);
            if (passed < lastPause)
                throw Broken(successor, $"its last hand-over was only {Seconds.Duration(passed)} ago");
            if (passed < timeout * LongestPause && lastPause < timeout * LongestPause)
                pause = lastPause * 2;
        }

        _lastHandOver = (server.Node.Time.GetTimestamp(), pause);
    }

    private InvariantViolationException Broken(NodeId successor, string problem) => new(
        HandOver, $"{_raft.Id} has applied entry {server.Replica.Applied} and gives way to {successor}, but {problem}");
}
