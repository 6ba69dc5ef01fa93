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
/// turn. So the pause between two hand-overs of one member doubles. The pause stays short while the member applies
/// nothing at all, because any voter that applies is then a better leader.
/// </remarks>
internal sealed class ApplyLagMonitor
{
    private const int FirstPauseInTimeouts = 10;
    private const int LongestPauseInTimeouts = 640;
    private const int StallInTimeouts = 2;

    private readonly IReplica _replica;
    private readonly TimeProvider _time;
    private readonly MemberChannels _channels;
    private readonly Func<bool> _beginsVersion;
    private readonly TimeSpan _limit;

    /// <summary>The voters that have not taken over in time, perhaps because their disks hang.</summary>
    private readonly HashSet<NodeId> _failedSuccessors = [];
    private Measurement? _measurement;
    private (long Timestamp, TimeSpan Pause) _lastHandOver;

    // The last applied entry, and since when the next one has waited. It outlasts a term.
    private (LogIndex Applied, long Timestamp)? _progress;

    /// <param name="replica">The replica.</param>
    /// <param name="channels">Reaches the voters.</param>
    /// <param name="time">The clock.</param>
    /// <param name="beginsVersion">
    /// Says whether the entries wait for a new version of a class. A successor would have to do the same work.
    /// </param>
    /// <param name="timeouts">How many election timeouts an entry may take.</param>
    public ApplyLagMonitor(
        IReplica replica, MemberChannels channels, TimeProvider time, Func<bool> beginsVersion, int timeouts = 1)
    {
        _replica = replica;
        _time = time;
        _channels = channels;
        _beginsVersion = beginsVersion;
        _limit = timeouts * replica.Raft.Options.ElectionTimeout;
        replica.Notices.LeaderHasUnapplied += Check;
    }

    private Raft Raft => _replica.Raft;

    /// <summary>The measurement, as long as this leader has not applied its entry.</summary>
    private Measurement? Current =>
        _replica.Applied < _measurement?.Index && Raft.Role == Role.Leader && Raft.Term == _measurement.Term
            ? _measurement
            : null;

    /// <summary>
    /// Whether a request must come again later, because this leader has not applied an entry that it committed an
    /// election timeout ago.
    /// </summary>
    public bool Refuses(KvRequest request) =>
        Current is { } measurement && AgeOf(measurement) >= _limit && !CannotWait(request);

    /// <summary>
    /// A renewal counts from its position in the log, so its lease or session could end first. A version of a class
    /// follows its check, which is the cause of the lag.
    /// </summary>
    private static bool CannotWait(KvRequest request) =>
        request.Operation is KvOperation.KeepLease or KvOperation.KeepAlive || LeaderCalls.IsUpgrade(request);

    private TimeSpan AgeOf(Measurement measurement) => _time.GetElapsedTime(measurement.Timestamp);

    private void Check()
    {
        if (_progress?.Applied != _replica.Applied)
            _progress = (_replica.Applied, _time.GetTimestamp());
        _measurement = Current ?? new Measurement(Raft.Term, Raft.CommitIndex, _time.GetTimestamp());
        // No voter is asked meanwhile, so this time must not count as theirs.
        if (IsPausing() || _beginsVersion())
            _measurement.Race = null;
        else
            Compare(_measurement);
    }

    private void Compare(Measurement measurement)
    {
        var race = measurement.Race ??= new Race(measurement.Index, _time.GetTimestamp());
        var age = _time.GetElapsedTime(race.Timestamp);
        if (race.Winner is var (successor, itsTime))
        {
            if (age >= 2 * itsTime)
                HandOver(measurement, successor);
        }
        // Each question opens a connection, so they get rarer while a long command runs on all members.
        else if (age >= _limit / 2 && age >= 2 * race.AskedAtAge)
        {
            AskVoters(race);
            race.AskedAtAge = age;
        }
    }

    private bool IsOtherVoter(Member member) => member.Id != Raft.Id && member.Role == MemberRole.Voter;

    private bool IsPausing() =>
        _lastHandOver.Pause > TimeSpan.Zero && _time.GetElapsedTime(_lastHandOver.Timestamp) < PauseInForce();

    private TimeSpan PauseInForce()
    {
        var stall = StallInTimeouts * _limit;
        var isStalled = _progress is var (_, since) && _time.GetElapsedTime(since) >= stall;
        return isStalled ? stall : _lastHandOver.Pause;
    }

    private void AskVoters(Race race)
    {
        var voters = Raft.Configuration.Members.Where(IsOtherVoter).ToList();
        if (voters.TrueForAll(voter => _failedSuccessors.Contains(voter.Id)))
            _failedSuccessors.Clear();
        // The others get a head start of one question.
        if (race.AskedAtAge == TimeSpan.Zero)
            voters.RemoveAll(voter => _failedSuccessors.Contains(voter.Id));
        foreach (var voter in voters)
            _replica.Background.Run(_ => AskAsync(voter, race));
    }

    private async Task AskAsync(Member voter, Race race)
    {
        var status = await _channels.AskStatusAsync(voter, Raft.Options.MemberCallTimeout);
        if (status is not null && status.Id == voter.Id && status.Applied >= race.Index)
            race.Winner ??= (voter.Id, _time.GetElapsedTime(race.Timestamp));
    }

    private void HandOver(Measurement measurement, NodeId successor)
    {
        measurement.Race = null;
        var longest = LongestPauseInTimeouts * _limit;
        var isRepeated = _lastHandOver.Pause > TimeSpan.Zero
            && _time.GetElapsedTime(_lastHandOver.Timestamp) < 2 * longest;
        var pause = isRepeated ? 2 * _lastHandOver.Pause : FirstPauseInTimeouts * _limit;
        _lastHandOver = (_time.GetTimestamp(), pause < longest ? pause : longest);
        _replica.Notices.AppliesSlowly(successor, measurement.Index, AgeOf(measurement));
        _replica.Background.Run(_ => TransferAsync(successor));
    }

    private async Task TransferAsync(NodeId successor)
    {
        if (await _replica.TransferAsync(successor) == TransferStatus.TimedOut)
            _failedSuccessors.Add(successor);
        else
            _failedSuccessors.Clear();
    }

    /// <summary>An entry that the leader of a term had committed, but not applied, at a time.</summary>
    private sealed record Measurement(Term Term, LogIndex Index, long Timestamp)
    {
        public Race? Race { get; set; }
    }

    /// <summary>A comparison of how long the leader and the voters take for an entry, from a time on.</summary>
    private sealed record Race(LogIndex Index, long Timestamp)
    {
        /// <summary>The age of the race when the voters were last asked.</summary>
        public TimeSpan AskedAtAge { get; set; }

        /// <summary>The first voter that has reported the entry as applied, and the age of the race then.</summary>
        public (NodeId Voter, TimeSpan Age)? Winner { get; set; }
    }
}
