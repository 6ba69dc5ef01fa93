using System.Buffers.Binary;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Decides what follows from a <see cref="ClassDifference"/>: who answers, who leads, and whether the leader is the one
/// that differs. It judges by the reports that <see cref="ClassLeader"/> collects.
/// </summary>
internal sealed partial class ClassAgreement(
    Replica<KvResult> replica, KvStateMachine machine, ClassMembers members, ClassHealth health,
    Referral referral, ILogger log)
{
    private const string Remedy = "Start the right code, or choose a server's state with `raftkv client trust ID`";

    // The difference that was noticed last, and the entry at which it was.
    private (ClassDifference? Difference, LogIndex At, bool IsWitness) _noticed;
    private Term? _outvotedIn;
    private Term? _toldNoneIsSoundIn;

    /// <summary>Raised when this server begins to differ.</summary>
    public event Action? Differed;

    public bool Differs => Comparison.Difference is not null;

    /// <summary>Whether this leader differs, and so does each voter that answers.</summary>
    public bool NoneIsSound => Differs && Leads && !OwesVerdict && members.HasAskedAll
        && OtherVoters.All(one => one.Report is not { Differs: false });

    /// <summary>
    /// Why a readiness probe fails. It stops the rollout of a changed build. If no server is sound, all are ready, so
    /// that a rollout can bring the repair.
    /// </summary>
    public string? WhyUnready => Leads || _toldNoneIsSoundIn == Raft.Term ? null : health.OwnDifference;

    public ClassProgress Progress => new(
        replica.Applied, State.Commands, State.Digest, Comparison.Difference?.Fingerprint ?? 0,
        _noticed.IsWitness && ReferenceEquals(_noticed.Difference, Comparison.Difference));

    private Raft Raft => replica.Raft;

    private ClassState State => machine.State.Class;

    private ClassComparison Comparison => State.Comparison;

    private bool Leads => Raft.Role == Role.Leader && !replica.IsStopped;

    private bool OwesVerdict => _outvotedIn == Raft.Term && Differs && Comparison.SettledAt <= _noticed.At;

    private IEnumerable<(Member Member, ClassReport? Report)> OtherVoters =>
        members.All.Where(one => one.Member.Role == MemberRole.Voter && one.Member.Id != Raft.Id);

    /// <summary>The answer to each call and query; <see langword="null"/> if this server may run them.</summary>
    public KvReply? Refusal()
    {
        if (health.OwnDifference is not { } difference)
            return null;
        if (!Leads)
            return referral.To(replica.IsStopped ? NodeId.None : Raft.Leader);
        return NoneIsSound && OtherVoters.All(one => IsRecent(one.Report))
            ? new KvReply(KvStatus.Rejected, $"no server answers, because all differ: {difference}. {Remedy}")
            : new KvReply(KvStatus.Busy, $"{difference}. It waits for a server that does not differ");
    }

    /// <summary>Takes what the leader says in its question.</summary>
    public void Hear(ReadOnlySpan<byte> question)
    {
        if (question is [var noneIsSound])
            _toldNoneIsSoundIn = noneIsSound == 1 ? Raft.Term : null;
    }

    /// <summary>Looks for a new difference, or the end of one, after an entry or a survey.</summary>
    public void Notice(LogIndex applied)
    {
        var difference = Comparison.Difference;
        if (ReferenceEquals(difference, _noticed.Difference))
            return;
        if (difference is null && _noticed.Difference is { FirstCall: > 0 and var first } && _noticed.IsWitness
            && Comparison.SettledAt == applied)
            LogRight(log, State.Name, first);
        // A server that replays, or that joins, may have changed code. It must not outvote what all once agreed on.
        var isWitness = difference is { Fingerprint: not 0 } && applied > State.ReplayEnd
            && Raft.ConfigurationAt(applied).IsVoter(Raft.Id);
        _noticed = (difference, applied, isWitness);
        if (difference is not null)
            Differed?.Invoke();
    }

    /// <summary>Lets a leader count as the one that differs if all other voters do.</summary>
    public void CountVotes()
    {
        if (Differs || !OtherVoters.Any()
            || !OtherVoters.All(one => IsRecent(one.Report) && one.Report!.Progress is { IsWitness: true }))
            return;
        Comparison.Difference = ClassDifference.Outvoted;
        _outvotedIn = Raft.Term;
        Notice(replica.Applied);
        health.LogChanges();
    }

    /// <summary>The verdict of an outvoted leader, once all others have run its last command.</summary>
    public KvRequest? NextCall()
    {
        if (!OwesVerdict)
            return null;
        var others = OtherVoters.Select(one => one.Report?.Progress).ToArray();
        if (!Array.TrueForAll(others, one => one?.Commands == State.Commands))
            return null;
        // Of only two voters, either may be the right one.
        var agree = others.Length > 1 && others.DistinctBy(one => (one!.Fingerprint, one.Digest)).Count() == 1;
        var value = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(value, agree ? others[0]!.Fingerprint : 0);
        return LeaderCalls.Verdict with { Value = value };
    }

    /// <summary>Lets a leader that differs hand over to a voter that is sound after the same entries.</summary>
    public void HandOverIfDifferent()
    {
        if (Differs && replica.Leadership.TryHandOver(HandOverCause.Differs, IsSound) is { } successor)
            LogHandOver(log, Raft.Id, successor, State.Name);

        bool IsSound(NodeId voter) =>
            members.ReportOf(voter) is { Differs: false } report && !(report.Progress?.Applied < _noticed.At);
    }

    /// <inheritdoc cref="IReplicaOwner.Differs"/>
    public bool IsKnownToDiffer(NodeId member) => members.ReportOf(member) is { Differs: true };

    [LoggerMessage(LogLevel.Warning, "{Node} hands the leadership to {Successor}: its own {Class} differs")]
    private static partial void LogHandOver(ILogger logger, NodeId node, NodeId successor, string @class);

    [LoggerMessage(
        LogLevel.Warning,
        "{Class} answers here again. From command {First} on, callers may have got results of another state")]
    private static partial void LogRight(ILogger logger, string @class, long first);

    /// <summary>Whether a report is from after the last entry that may have ended a difference.</summary>
    private bool IsRecent(ClassReport? report) =>
        report is not null && !(report.Progress?.Applied < LogIndex.Max(Comparison.SettledAt, Raft.Snapshot.Index));
}
