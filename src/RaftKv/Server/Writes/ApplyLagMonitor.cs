using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Notices that a leader applies its committed entries too slowly, and hands the leadership to a voter that is faster.
/// Raft cannot see this fault: the leader still sends heartbeats and commits, but no client gets an answer.
/// </summary>
/// <remarks>
/// The monitor times one committed entry at a time. A voter is faster if the leader takes twice as long for that entry,
/// so members that are equally slow keep their leader. The work for clients can also make each leader slow in its
/// turn. So the pause between two hand-overs of one member doubles.
/// </remarks>
internal sealed class ApplyLagMonitor
{
    private const int FirstPauseInTimeouts = 10;
    private const int LongestPauseInTimeouts = 640;

    private readonly Replica<KvResult> _replica;
    private readonly TimeProvider _time;
    private readonly MemberChannels _channels;
    private readonly TimeSpan _limit;
    private Measurement? _measurement;
    private (long Timestamp, TimeSpan Pause) _lastHandOver;

    public ApplyLagMonitor(Replica<KvResult> replica, MemberChannels channels, TimeProvider time)
    {
        _replica = replica;
        _time = time;
        _channels = channels;
        _limit = replica.Raft.Options.ElectionTimeout;
        replica.Notices.LeaderHasUnapplied += Check;
    }

    /// <summary>Whether this leader has not applied an entry that it committed an election time-out ago.</summary>
    public bool IsLagging => Current is { } measurement && AgeOf(measurement) >= _limit;

    private Raft Raft => _replica.Raft;

    /// <summary>The measurement, as long as this leader has not applied its entry.</summary>
    private Measurement? Current =>
        _replica.Applied < _measurement?.Index && Raft.Role == Role.Leader && Raft.Term == _measurement.Term
            ? _measurement
            : null;

    private TimeSpan AgeOf(Measurement measurement) => _time.GetElapsedTime(measurement.Timestamp);

    private void Check()
    {
        if (Current is not { } measurement)
        {
            _measurement = new Measurement(Raft.Term, Raft.CommitIndex, _time.GetTimestamp());
            return;
        }

        var age = AgeOf(measurement);
        if (measurement.Faster is var (successor, itsTime))
        {
            if (age >= 2 * itsTime)
                HandOver(measurement, successor, age);
        }
        // Each question opens a connection, so they get rarer while a long command runs on all members.
        else if (age >= _limit / 2 && age >= 2 * measurement.AskedAtAge && !IsPausing())
        {
            measurement.AskedAtAge = age;
            AskVoters(measurement);
        }
    }

    private bool IsOtherVoter(Member member) => member.Id != Raft.Id && member.Role == MemberRole.Voter;

    private bool IsPausing() =>
        _lastHandOver.Pause > TimeSpan.Zero && _time.GetElapsedTime(_lastHandOver.Timestamp) < _lastHandOver.Pause;

    private void AskVoters(Measurement measurement)
    {
        foreach (var voter in Raft.Configuration.Members.Where(IsOtherVoter))
            _replica.Background.Run(_ => AskAsync(voter, measurement));
    }

    private async Task AskAsync(Member voter, Measurement measurement)
    {
        var status = await _channels.AskStatusAsync(voter, Raft.Options.MemberCallTimeout);
        if (status is null || status.Id != voter.Id || status.Applied < measurement.Index)
            return;
        measurement.ReportedAtAge ??= AgeOf(measurement);
        measurement.Faster ??= (voter.Id, measurement.ReportedAtAge.Value);
    }

    private void HandOver(Measurement measurement, NodeId successor, TimeSpan age)
    {
        measurement.Faster = null;
        if (IsPausing())
            return;
        var longest = LongestPauseInTimeouts * _limit;
        var isRepeated = _lastHandOver.Pause > TimeSpan.Zero
            && _time.GetElapsedTime(_lastHandOver.Timestamp) < 2 * longest;
        var pause = isRepeated ? 2 * _lastHandOver.Pause : FirstPauseInTimeouts * _limit;
        _lastHandOver = (_time.GetTimestamp(), pause < longest ? pause : longest);
        _replica.Notices.AppliesSlowly(successor, measurement.Index, age);
        _ = _replica.TransferAsync(successor);
    }

    /// <summary>An entry that the leader of a term had committed, but not applied, at a time.</summary>
    private sealed record Measurement(Term Term, LogIndex Index, long Timestamp)
    {
        /// <summary>The age of the measurement when the voters were last asked.</summary>
        public TimeSpan AskedAtAge { get; set; }

        /// <summary>The age at the first report. The pause after a failed transfer does not make voters slow.</summary>
        public TimeSpan? ReportedAtAge { get; set; }

        /// <summary>A voter that has reported the entry as applied, and the age at the first report.</summary>
        public (NodeId Voter, TimeSpan Age)? Faster { get; set; }
    }
}
