using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Notices that a leader applies its committed entries more slowly than a voter. Raft cannot see this fault: the leader
/// still sends heartbeats and commits, but no client gets an answer.
/// </summary>
/// <remarks>
/// The monitor times one committed entry at a time. A voter is faster if the leader takes twice as long for that entry,
/// so members that are equally slow keep their leader.
/// </remarks>
internal sealed class ApplyLagMonitor
{
    private const int StallInTimeouts = 2;

    private readonly IReplica _replica;
    private readonly TimeProvider _time;
    private readonly MemberChannels _channels;
    private readonly Func<bool> _beginsVersion;
    private readonly TimeSpan _limit;
    private Measurement? _measurement;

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

    /// <summary>The age of the present race at which each voter has reported the entry as applied.</summary>
    private MemberColumn<TimeSpan> Times => _replica.Members.ApplyTime;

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
        if (_beginsVersion())
            _measurement.Race = null;
        else
            Compare(_measurement);
    }

    private void Compare(Measurement measurement)
    {
        if (measurement.Race is null)
            Times.Clear();
        var race = measurement.Race ??= new Race(measurement.Index, _time.GetTimestamp());
        var age = _time.GetElapsedTime(race.Timestamp);
        // Each question opens a connection, so they get rarer while a long command runs on all members.
        if (age >= _limit / 2 && age >= 2 * race.AskedAtAge)
        {
            race.AskedAtAge = age;
            foreach (var voter in Raft.Configuration.Members.Where(IsRunner))
                _replica.Background.Run(_ => AskAsync(voter, race));
        }

        if (!Times.Members.Any())
            return;
        var isStalled = _time.GetElapsedTime(_progress!.Value.Timestamp) >= StallInTimeouts * _limit;
        var cause = isStalled ? HandOverCause.AppliesNothing : HandOverCause.AppliesSlowly;
        if (_replica.Leadership.TryHandOver(cause, IsFaster) is not { } successor)
            return;
        measurement.Race = null;
        _replica.Notices.AppliesSlowly(successor, measurement.Index, AgeOf(measurement));

        bool IsFaster(NodeId voter) => age >= 2 * Times[voter]?.Value;
    }

    private bool IsRunner(Member member) =>
        member.Id != Raft.Id && member.Role == MemberRole.Voter && Times[member.Id] is null;

    private async Task AskAsync(Member voter, Race race)
    {
        var status = await _channels.AskStatusAsync(voter, Raft.Options.MemberCallTimeout);
        var isOpen = ReferenceEquals(race, _measurement?.Race) && Times[voter.Id] is null;
        if (isOpen && status is not null && status.Id == voter.Id && status.Applied >= race.Index)
            Times.Note(voter.Id, _time.GetElapsedTime(race.Timestamp));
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
    }
}
