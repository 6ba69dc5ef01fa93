using RaftKv.Consensus;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The last state of one node that the checks have seen: its log, and the part of it that is durable. It survives
/// crashes of the node.
/// </summary>
internal sealed class NodeView(NodeId id)
{
    private readonly List<Term> _terms = [Term.Zero];
    private readonly List<(LogIndex Index, Electorate Electorate)> _electorates = [];

    /// <summary>The node.</summary>
    public NodeId Id { get; } = id;

    /// <summary>The view of the node before it lost its disk; null if it has not lost one.</summary>
    public NodeView? BeforeDiskLoss { get; init; }

    /// <summary>Whether the lost disk may have had votes.</summary>
    public bool HasLostVotes { get; set; }

    /// <summary>The last index of the log.</summary>
    public LogIndex LastIndex => new(_terms.Count - 1);

    public Term Term { get; set; }

    public Role Role { get; set; } = Role.Follower;

    /// <summary>The commit index of this incarnation.</summary>
    public LogIndex Commit { get; set; }

    /// <summary>The last term in which the node committed an entry as the leader.</summary>
    public Term LastTermOfCommit { get; set; }

    /// <summary>The applied index of this incarnation.</summary>
    public LogIndex Applied { get; set; }

    /// <summary>The last durable index that the disk has confirmed to the node.</summary>
    public LogIndex Durable { get; set; }

    /// <summary>The last index that the newest snapshot covers. It is durable, too.</summary>
    public LogIndex Snapshot { get; set; }

    /// <summary>The durable term and vote.</summary>
    public HardState DurableHardState { get; set; }

    /// <summary>The newest heartbeat round that the node has answered.</summary>
    public (Term Term, long Round) Answered { get; set; }

    /// <summary>The last round that the node has sent as a leader, and when it first did, by its own clock.</summary>
    public (Term Term, long Round, long At) Sent { get; set; }

    /// <summary>The number of the last pre-election of this incarnation; null: it has had none.</summary>
    public long? PreElection { get; set; }

    /// <summary>The last term in which the node has told a successor to stand for election.</summary>
    public Term HandedOver { get; set; }

    /// <summary>The end of the last turn in which this incarnation did not lead, by its own clock.</summary>
    public long FollowedAt { get; set; }

    /// <summary>The start of the wait for the disk that the node reported in its last turn, by its clock.</summary>
    public long WaitsForDiskSince { get; set; }

    /// <summary>The promise for a lease in the last response of this incarnation.</summary>
    public TimeSpan Promise { get; set; }

    /// <summary>The core of this incarnation.</summary>
    public Raft? Core { get; set; }

    /// <summary>Reads the core's clock. The result is null if the clock is unknown, or the node is down.</summary>
    public Func<long?>? Clock { get; set; }

    /// <summary>Whether the node holds a lease now.</summary>
    public bool HoldsLease => Core is { Role: Role.Leader, Options.LeaseReads: true } && Clock?.Invoke() is { } now
        && Core.HoldsLease(now);

    /// <summary>Whether the node stands for election, or would answer any candidate now.</summary>
    /// <remarks>A node that has lost its votes may found another cluster. Any vote of it fails another check.</remarks>
    public bool WouldVote => Core is { IsBlank: false } && !HasLostVotes && Clock?.Invoke() is { } now
        && (Core.Role is Role.PreCandidate or Role.Candidate || !Core.IgnoresCandidates(now));

    /// <summary>The term of the entry at <paramref name="index"/>; 0 if the log is shorter.</summary>
    public Term TermAt(LogIndex index) => index.Value < _terms.Count ? _terms[(int)index.Value] : Term.Zero;

    /// <summary>The configurations in the log, ordered by index.</summary>
    public IReadOnlyList<(LogIndex Index, Electorate Electorate)> Electorates => _electorates;

    /// <summary>
    /// The server's own configuration and the last one in its log, when they were last found to be equal.
    /// </summary>
    public (Configuration? Own, Electorate? InLog) Compared { get; set; }

    /// <summary>The index of the last configuration at the end of the previous turn.</summary>
    public LogIndex FormerElectorate { get; set; }

    /// <summary>Adds a configuration.</summary>
    public void Add(LogIndex index, Electorate electorate) => _electorates.Add((index, electorate));

    /// <summary>Sets the last entry and removes all entries after it.</summary>
    public void Set(LogIndex index, Term term)
    {
        TruncateTo(index.Previous);
        while (LastIndex < index.Previous)
            _terms.Add(Term.Zero);
        _terms.Add(term);
    }

    /// <summary>Removes all entries after <paramref name="index"/>.</summary>
    public void TruncateTo(LogIndex index)
    {
        if (LastIndex > index)
            _terms.RemoveRange((int)index.Value + 1, _terms.Count - (int)index.Value - 1);
        while (_electorates.Count > 0 && _electorates[^1].Index > index)
            _electorates.RemoveAt(_electorates.Count - 1);
    }
}
