using System.ComponentModel;
using RaftKv.Diagnostics;

namespace RaftKv.Consensus;

/// <summary>How the leader sends entries to a follower.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ReplicationState : byte
{
    /// <summary>The leader does not know where the logs match. It sends one append at a time to find out.</summary>
    Probe = 1,

    /// <summary>
    /// The logs match up to the match index. The leader sends further appends without waiting for acknowledgements.
    /// </summary>
    Replicate,

    /// <summary>The follower needs compacted entries. The leader sends a snapshot.</summary>
    Snapshot,
}

/// <summary>The leader's view of one follower (paper figure 2, nextIndex and matchIndex).</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Progress
{
    // Ignore rejections of requests with smaller numbers. These requests were sent before the current state began, or
    // before a later request that was accepted.
    private long _firstRelevantNumber;
    private long _firstNumberAfterLoss;
    private (LogIndex Match, long SnapshotOffset) _lastPosition;
    private readonly CatchUp _catchUp = new();

    internal Progress(NodeId id, RaftOptions options)
    {
        Id = id;
        Contact = new FollowerContact(this, options);
        Inflights = new Inflights(options.MaxInflightAppends, options.MaxInflightBytes);
        SnapshotProgress = new SnapshotProgress(options);
    }

    /// <summary>The follower.</summary>
    public NodeId Id { get; }

    /// <summary>How the leader sends entries to the follower.</summary>
    public ReplicationState State { get; private set; } = ReplicationState.Probe;

    /// <summary>The last index up to which the follower's durable log matches the leader's.</summary>
    public LogIndex Match { get; private set; }

    /// <summary>The next entry to send.</summary>
    public LogIndex Next { get; private set; } = new(1);

    /// <summary>
    /// Whether the follower had no configuration in its last response. A voter always has one, so such a voter has lost
    /// its disk. Unless that comes back, the voter must be removed and added again with a new id.
    /// </summary>
    public bool IsBlank { get; private set; }

    /// <summary>The last round that the leader had begun when it learned that the follower is blank.</summary>
    internal long BlankSinceRound { get; private set; }

    /// <summary>
    /// Whether the follower lacks entries that it has acknowledged to this leader. Its directory was wiped and founded
    /// again, or replaced by an old copy.
    /// </summary>
    internal bool HasLostEntries { get; private set; }

    /// <summary>The number of unacknowledged appends with entries.</summary>
    public int InflightAppends => Inflights.Count;

    /// <summary>The payload bytes of the unacknowledged appends.</summary>
    public long InflightBytes => Inflights.Bytes;

    /// <summary>The newest heartbeat round that the follower has answered.</summary>
    public long Round { get; private set; }

    /// <summary>
    /// The time of the follower's last response, in ticks; before the first response, when the leader took over.
    /// </summary>
    /// <remarks>While a long message keeps the follower from responding, its progress counts as a response.</remarks>
    public long AnsweredAt => Contact.AnsweredAt;

    /// <summary>A guess for <see cref="Match"/>. It only decides which entries the leader keeps.</summary>
    internal LogIndex? AssumedMatch { get; set; }

    /// <summary>How far the follower's log is known or assumed to match; <see langword="null"/>: unknown.</summary>
    internal LogIndex? Position => Match > LogIndex.Zero || State == ReplicationState.Replicate ? Match : AssumedMatch;

    /// <summary>The <see cref="AppendReply.UnappliedKilobytes"/> of the follower's last acknowledgement.</summary>
    internal int UnappliedKilobytes { get; set; }

    /// <summary>When the follower was last seen to store something, or had nothing to store, in ticks.</summary>
    internal long StoredAt { get; set; }

    internal FollowerContact Contact { get; }

    internal Inflights Inflights { get; }

    /// <summary>The commit index in the last AppendEntries to the follower.</summary>
    internal LogIndex SentCommit { get; set; }

    /// <summary>Whether the follower was removed and is only being informed of that.</summary>
    internal bool IsRemoved { get; set; }

    internal SnapshotProgress SnapshotProgress { get; }

    internal SnapshotRounds Snapshots { get; } = new();

    /// <summary>Whether the driver is reading spilled entries for the follower.</summary>
    internal bool AwaitsSpilled { get; set; }

    /// <summary>The <see cref="Match"/> after which the follower has room for a snapshot, but for no entries.</summary>
    internal LogIndex? WantsSnapshotAt { get; set; }

    /// <summary>The <see cref="Input.WindowBytes"/> of the last such read.</summary>
    internal long SpilledWindowBytes { get; set; }

    /// <summary>The last round at which the follower was silent or before the log in memory, in ticks.</summary>
    internal long FarBehindAt { get; set; } = long.MinValue;

    /// <summary>The follower's condition in the leader's last report.</summary>
    internal NoticeKind Condition { get; set; }

    /// <summary>The number shared by all attempts of the current probe; 0 if it has not been sent.</summary>
    internal long ProbeNumber { get; private set; }

    /// <summary>Resets everything for a new leader, which starts to probe after its last entry.</summary>
    internal void Restart(LogIndex lastIndex, long firstNumber, long now)
    {
        Match = LogIndex.Zero;
        AssumedMatch = WantsSnapshotAt = null;
        UnappliedKilobytes = 0;
        StoredAt = now;
        Contact.Restart(now);
        Round = 0;
        Snapshots.Restart();
        Condition = NoticeKind.FollowerReplicates;
        (IsBlank, HasLostEntries, IsRemoved) = (false, false, false);
        _catchUp.Restart(lastIndex, now);
        Probe(lastIndex.Next, firstNumber);
    }

    /// <summary>Treats a learner that has lost its log as a new one.</summary>
    internal void ForgetLog(LogIndex lastIndex, long firstNumber, long now)
    {
        Match = LogIndex.Zero;
        AssumedMatch = null;
        HasLostEntries = false;
        _firstNumberAfterLoss = firstNumber;
        _catchUp.Restart(lastIndex, now);
        Probe(lastIndex.Next, firstNumber);
    }

    /// <summary>Whether a request is from before <see cref="ForgetLog"/>, so that its answer says nothing.</summary>
    internal bool IsOfLostLog(long number) => number < _firstNumberAfterLoss;

    internal void Answered(long round, long now)
    {
        Round = Math.Max(Round, round);
        Contact.Heard(now);
    }

    /// <summary>Whether the follower has stored entries or a chunk of a snapshot since the last call.</summary>
    internal bool TakeAdvance()
    {
        var before = _lastPosition;
        _lastPosition = (Match, SnapshotProgress.Offset);
        return _lastPosition != before;
    }

    internal void ProbeSent(long number) => ProbeNumber = number;

    internal void EntriesSent(LogIndex lastIndex, long bytes)
    {
        Inflights.Add(lastIndex, bytes);
        Next = lastIndex.Next;
    }

    internal void SendSnapshot(SnapshotId snapshot, Configuration configuration, long firstNumber)
    {
        Enter(ReplicationState.Snapshot, Next, firstNumber);
        WantsSnapshotAt = null;
        SnapshotProgress.Start(snapshot, configuration);
        Snapshots.Begun();
    }

    /// <summary>Whether the follower keeps up with the leader (dissertation §4.2.1).</summary>
    internal bool HasCaughtUp(long now, long electionTimeout) =>
        State == ReplicationState.Replicate && _catchUp.IsDone(now, electionTimeout);

    /// <summary>Records the end of the leader's log when the follower's log has grown to <see cref="Match"/>.</summary>
    internal void MeasureCatchUp(LogIndex lastIndex, long now) => _catchUp.Reached(Match, lastIndex, now);

    /// <summary>The follower's durable log matches up to <paramref name="index"/>.</summary>
    /// <param name="number">The number of the request.</param>
    /// <param name="index">The last matching index.</param>
    /// <param name="baseIndex">The leader can send entries after this position.</param>
    /// <param name="firstNumber">The number of the next request.</param>
    internal void Accepted(long number, LogIndex index, LogIndex baseIndex, long firstNumber)
    {
        _firstRelevantNumber = Math.Max(_firstRelevantNumber, number + 1);
        (IsBlank, HasLostEntries) = (false, false);
        Match = LogIndex.Max(Match, index);
        Inflights.AcknowledgeThrough(Match);
        if (State == ReplicationState.Snapshot && Match >= SnapshotProgress.Snapshot.Index)
        {
            Snapshots.Installed();
            _catchUp.Interrupt();
        }

        if (State == ReplicationState.Probe || (State == ReplicationState.Snapshot && Match >= baseIndex))
            Enter(ReplicationState.Replicate, Match.Next, firstNumber);
        else
            Next = LogIndex.Max(Next, Match.Next);
        Check();
    }

    /// <summary>
    /// The follower's log lacks the entry before the request's entries. A probe moves to <paramref name="agreement"/>,
    /// the last index at which the logs may still match. If the logs were already known to match, a request was lost
    /// and everything after the match is sent again.
    /// </summary>
    internal void Rejected(long number, LogIndex agreement, bool isBlank, long lastRound, long firstNumber)
    {
        if (number < _firstRelevantNumber)
            return;
        var wasBlank = IsBlank;
        IsBlank = isBlank;
        if (isBlank && !wasBlank)
            BlankSinceRound = lastRound;
        if (State == ReplicationState.Snapshot)
            return;
        // The follower has a directory again. A probe after its match shows whether that is an old copy.
        if (wasBlank && !isBlank)
        {
            Probe(Match > LogIndex.Zero ? Match.Next : agreement.Next, firstNumber);
            return;
        }

        // This probe was sent after the follower had acknowledged the entry that it now lacks. Another probe would
        // fail in the same way, so only heartbeats repeat it.
        if (State == ReplicationState.Probe && Match > LogIndex.Zero && Next == Match.Next && !isBlank)
        {
            HasLostEntries = true;
            return;
        }

        var previous = State == ReplicationState.Probe ? LogIndex.Min(agreement, Next - 2) : Match;
        Probe(LogIndex.Max(Match, previous).Next, firstNumber);
    }

    internal void Probe(LogIndex next, long firstNumber)
    {
        ProbeNumber = 0;
        Enter(ReplicationState.Probe, next, firstNumber);
    }

    private void Enter(ReplicationState state, LogIndex next, long firstNumber)
    {
        State = state;
        Next = next;
        Inflights.Clear();
        _firstRelevantNumber = firstNumber;
        Check();
    }

    private void Check()
    {
        if (Match >= Next)
            throw new InvariantViolationException("match < next", $"{Id}: match {Match}, next {Next}");
    }
}
