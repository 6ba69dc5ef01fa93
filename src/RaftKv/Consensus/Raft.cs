using System.ComponentModel;

namespace RaftKv.Consensus;

/// <summary>
/// The Raft algorithm (Ongaro and Ousterhout 2014, "the paper") of one server as a pure state machine with inputs and
/// effects. It never waits, reads a clock or does I/O.
/// </summary>
/// <remarks>
/// The driver steps all available inputs and then <see cref="Input.BatchEnd"/>. It carries out the effects, applies the
/// entries in (<see cref="AppliedIndex"/>, <see cref="CommitIndex"/>] and sets a timer for <see cref="NextDeadline"/>.
/// After an <see cref="Diagnostics.InvariantViolationException"/>, the server must stop.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class Raft
{
    private readonly RaftOptions _options;
    private readonly Ballot _votes = new();
    private readonly Ballot _preVotes = new();
    private readonly Func<NodeId, long> _matchOf;
    private readonly Durability _durability;
    private readonly ConfigurationHistory _configurations;

    private Effects _effects = new();
    private long _now;
    private long _lastNumber;

    /// <summary>Continues from the recovered state.</summary>
    /// <param name="options">Settings. They are validated here.</param>
    /// <param name="recovered">The durable state. The state machine has already restored the snapshot.</param>
    /// <param name="random">The only source of random numbers.</param>
    /// <param name="now">Monotonic time in ticks of 100 ns.</param>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    /// <exception cref="Diagnostics.InvariantViolationException">The recovered state is inconsistent.</exception>
    public Raft(RaftOptions options, RecoveredState recovered, RandomBelow random, long now)
    {
        options.Validate();
        _options = options;
        _electionTimer = new ElectionTimer(options, random);
        _commitWatch = new CommitWatch(options);
        _now = now;
        _matchOf = voter => MatchIndex(voter).Value;
        _roundOf = voter => voter == Id ? _rounds.Last : Follower(voter)?.Round ?? 0;
        _answeredAt = voter => Follower(voter) is { IsBlank: false } follower ? follower.AnsweredAt : long.MinValue;
        _followedAt = voter => voter == Id ? _now : Follower(voter)?.Contact.FollowedAt ?? long.MinValue;
        _lease = new Lease(options, Follower);
        // After a restart, assume a leader was heard just now: it may still hold a lease.
        _lastContact = now;
        // Start with new numbers, because responses to requests from before the restart may still arrive.
        _lastAsked = (long)random(1 << 30) << 32;
        _lastBallot = _lastAsked;

        Log = Recover(recovered);
        Snapshot = recovered.Snapshot;
        CommitIndex = AppliedIndex = Snapshot.Index;
        _atStart = (CommitIndex, Log.LastIndex);
        _configurations = new ConfigurationHistory(Snapshot.Index, recovered.Configuration);
        for (var index = Snapshot.Index.Next; index <= Log.LastIndex; index = index.Next)
            _configurations.Append(Log[index]);
        OnConfigurationChanged();
        _durability = new Durability(Log.LastIndex, recovered.HardState);
        _pace = new SnapshotPace(options.SnapshotBytesPerSecond);
        (Term, VotedFor) = recovered.HardState;
        RecoverPromises(recovered.Promises);
        Role = Role.Follower;
        _electionTimer.DrawTimeout();
        _electionTimer.Restart(_now);
        CheckInvariants();
    }

    /// <summary>This server.</summary>
    public NodeId Id => _options.Id;

    /// <summary>The settings.</summary>
    internal RaftOptions Options => _options;

    /// <summary>The current role.</summary>
    public Role Role { get; private set; }

    /// <summary>The latest term this server has seen.</summary>
    public Term Term { get; private set; }

    /// <summary>The server that this one has voted for in <see cref="Term"/>.</summary>
    public NodeId VotedFor { get; private set; }

    /// <summary>The leader of <see cref="Term"/>, if known.</summary>
    public NodeId Leader { get; private set; }

    /// <summary>The current configuration: the last one in the log, committed or not.</summary>
    public Configuration Configuration => _configurations.Current;

    /// <summary>The log index of the current configuration; the snapshot's index if it comes from there.</summary>
    public LogIndex ConfigurationIndex => _configurations.CurrentIndex;

    /// <summary>
    /// Whether this server was removed: it is in an earlier configuration in the log, but not in the current one.
    /// </summary>
    public bool IsRemoved => _configurations.HasRemoved(Id);

    /// <summary>
    /// Whether this server has no configuration: it was never added to a cluster, or has lost its data.
    /// </summary>
    public bool IsBlank => Configuration.Members.Count == 0;

    /// <summary>The log.</summary>
    public RaftLog Log { get; }

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex CommitIndex { get; private set; }

    /// <summary>The highest index that the state machine has applied, as reported by the driver.</summary>
    public LogIndex AppliedIndex { get; private set; }

    /// <summary>The newest snapshot of this server.</summary>
    public SnapshotId Snapshot { get; private set; }

    /// <summary>The position of the log's first entry.</summary>
    public LogIndex FirstIndex => Log.FirstIndex;

    /// <summary>The position of the log's last entry.</summary>
    public LogIndex LastIndex => Log.LastIndex;

    /// <summary>The last durable index of the current log.</summary>
    public LogIndex DurableIndex => _durability.DurableIndex;

    /// <summary>The durable term and vote.</summary>
    public HardState DurableHardState => _durability.DurableHardState;

    /// <summary>The leader's knowledge about the other members, in order of their ids.</summary>
    public IReadOnlyList<Progress> Followers => _followers;

    /// <summary>
    /// The time for the next <see cref="Input.TimePassed"/> in ticks; <see cref="long.MaxValue"/>: never.
    /// </summary>
    public long NextDeadline => Role is Role.PreCandidate or Role.Candidate
        ? Math.Min(ElectionDeadline, _repeatVoteRequestsAt)
        : Role != Role.Leader ? CanCampaign || Leader != NodeId.None ? ElectionDeadline : long.MaxValue
        : _followers.Length == 0 && Successor == NodeId.None ? long.MaxValue
        : _isPaced ? Math.Min(_heartbeatDeadline, _pace.OpensAt)
        : _heartbeatDeadline;

    /// <summary>The time of this server's next election, unless it hears a leader, leads or is not a voter.</summary>
    internal long ElectionDeadline => _electionTimer.Deadline;

    /// <summary>
    /// The configuration that applied at a position. The position must not be before <see cref="Snapshot"/>.
    /// </summary>
    public Configuration ConfigurationAt(LogIndex index) => _configurations.At(index);

    /// <summary>The last index up to which a voter's durable log matches this leader's log.</summary>
    public LogIndex MatchIndex(NodeId voter) =>
        voter == Id ? DurableIndex : Follower(voter)?.Match ?? throw new ArgumentException($"{voter} is not a voter.");

    /// <summary>Handles one input and appends the effects to <paramref name="effects"/>.</summary>
    /// <param name="now">Monotonic time in ticks of 100 ns.</param>
    /// <param name="input">The input.</param>
    /// <param name="effects">Receives the effects.</param>
    /// <exception cref="Diagnostics.InvariantViolationException">
    /// An invariant is violated. The server must stop.
    /// </exception>
    public void Step(long now, in Input input, Effects effects)
    {
        _effects = effects;
        if (now != _now)
            NoticeLateness(now);
        _now = now;
        if (effects.IsEmpty)
            Log.ReuseDropped();
        switch (input.Kind)
        {
            case InputKind.TimePassed:
                OnTimePassed();
                break;
            case InputKind.Message:
                OnMessage(input.Message);
                break;
            case InputKind.Propose:
                OnPropose(input.ProposalNumber, input.Command);
                break;
            case InputKind.ChangeMembership:
                OnChangeMembership(input.ProposalNumber, input.Changes!, input.Force, input.Disconnected);
                break;
            case InputKind.Transfer:
                OnTransfer(input.ProposalNumber, input.Target);
                break;
            case InputKind.Read:
                OnRead(input.ReadNumber, input.ByLease);
                break;
            case InputKind.Persisted:
                OnPersisted(input.Token);
                break;
            case InputKind.Applied:
                OnApplied(input.Index);
                break;
            case InputKind.SnapshotTaken:
                OnSnapshotTaken(input.Snapshot, input.Index);
                break;
            case InputKind.SnapshotRead:
                OnSnapshotRead(input.SnapshotPiece, input.Chunk, input.WindowBytes);
                break;
            case InputKind.SnapshotStored:
                OnSnapshotStored(input.Message, input.NextOffset, input.Complete);
                break;
            case InputKind.Spilled:
                _spilled = input.Range;
                break;
            case InputKind.SpillRead:
                OnSpillRead(input.Target, input.Entries, input.WindowBytes);
                break;
            case InputKind.Gone:
                OnGone(input.Target);
                break;
            case InputKind.AnnounceCommit:
                AnnounceCommit();
                break;
            case InputKind.LinkBusy:
                OnLinkBusy(input.Target, input.Term);
                break;
            case InputKind.EntryRefused:
                OnEntryRefused(input.Term);
                break;
            case InputKind.Mark:
                OnMark(input.Command);
                break;
            case InputKind.BatchEnd:
                OnBatchEnd();
                break;
            default:
                throw new ArgumentException($"Unknown input kind {input.Kind}.", nameof(input));
        }

        CheckInvariants();
    }

    private void OnTimePassed()
    {
        if (_now < NextDeadline)
            return;
        if (Role == Role.Leader && _now < _heartbeatDeadline)
            return;
        if (Role == Role.Leader)
            Beat();
        else if (_now < ElectionDeadline)
            AskForVotes();
        else if (!CanCampaign)
            // Forget the silent leader, so that clients are no longer sent to it.
            ForgetLeader();
        else if (IsFlushingVote && Leader == NodeId.None)
            _electionTimer.Restart(_now);
        else
            Stand();
    }

    private void OnMessage(in Message message)
    {
        var sender = Follower(message.From);
        if (WhyIgnored(message, sender) is { } reason)
        {
            NoteRefused(message, reason);
            TryCandidate(message);
            return;
        }

        if (message.Term > Term && message.Kind != MessageKind.PreVote)
        {
            if (Role == Role.Leader && Successor != NodeId.None)
                Report(NoticeKind.Transferred, Successor);
            else if (Role == Role.Leader)
                Report(NoticeKind.HigherTerm, message.From, message.Term.Value);
            var isOutrun = Role != Role.Leader && message.Kind is MessageKind.VoteReply or MessageKind.PreVoteReply;
            EnterTerm(message.Term, NodeId.None);
            BecomeFollower();
            if (isOutrun)
                _electionTimer.Overtake(_now);
        }

        switch (message.Kind)
        {
            case MessageKind.RequestVote:
                OnRequestVote(message);
                break;
            case MessageKind.VoteReply:
                OnVoteReply(message);
                break;
            case MessageKind.AppendEntries:
                OnAppendEntries(message);
                break;
            case MessageKind.AppendReply:
                OnAppendReply(message, sender!);
                break;
            case MessageKind.InstallSnapshot:
                OnInstallSnapshot(message);
                break;
            case MessageKind.SnapshotReply:
                OnSnapshotReply(message, sender!);
                break;
            case MessageKind.PreVote:
                OnPreVote(message);
                break;
            case MessageKind.PreVoteReply:
                OnPreVoteReply(message);
                break;
            case MessageKind.ReadIndex:
                OnReadIndex(message);
                break;
            case MessageKind.TimeoutNow:
                OnTimeoutNow();
                break;
            case MessageKind.ReadIndexReply:
                OnReadIndexReply(message);
                break;
            default:
                // The codec has refused any other kind.
                break;
        }
    }

    private void OnBatchEnd()
    {
        WriteChanges();
        FailReadsOfAnotherLeader();
        if (Role == Role.Leader)
            BeatWithEntries();
        if (Role == Role.Leader)
            ServeReads();
        // A leader may step down when it begins a round, because it has lost its quorum.
        FailReadsOfAnotherLeader();
        EndTransferOfAnotherTerm();
        if (Role == Role.Leader)
        {
            SendToFollowers();
            TellSuccessor();
        }
        else
        {
            ForwardReads();
        }
    }

    internal Progress? Follower(NodeId id)
    {
        foreach (var follower in _followers)
        {
            if (follower.Id == id)
                return follower;
        }

        return null;
    }

    private void Send(in Message message, long after = 0) => _effects.Messages.Add(new(message, after));
}
