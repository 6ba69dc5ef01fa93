using System.Buffers.Binary;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Lets a leader find out from the members' reports who differs, and makes way if it is that one.</summary>
internal sealed partial class ClassAgreement(
    Replica<KvResult> replica, KvStateMachine machine, ClassMembers members, OwnDifference own, ClassHealth health,
    ILogger log)
{
    private Term? _outvotedIn;

    public bool Differs => own.Exists;

    /// <summary>Whether this leader differs, and so does each voter that answers.</summary>
    public bool NoneIsSound => Differs && Leads && !OwesVerdict && members.HasAskedAll
        && OtherVoters.All(one => one.Report is not { Differs: false });

    /// <summary>Whether that is certain, because each voter has given a recent report.</summary>
    public bool AllDiffer => NoneIsSound && OtherVoters.All(one => IsRecent(one.Report));

    private Raft Raft => replica.Raft;

    private ClassState State => machine.State.Class;

    private ClassComparison Comparison => State.Comparison;

    private bool Leads => Raft.Role == Role.Leader && !replica.IsStopped;

    private bool OwesVerdict => _outvotedIn == Raft.Term && Differs && Comparison.SettledAt <= own.NoticedAt;

    private IEnumerable<(Member Member, ClassReport? Report)> OtherVoters =>
        members.All.Where(one => one.Member.Role == MemberRole.Voter && one.Member.Id != Raft.Id);

    /// <summary>Lets a leader count as the one that differs if all other voters do.</summary>
    public void CountVotes()
    {
        if (Differs || !OtherVoters.Any()
            || !OtherVoters.All(one => IsRecent(one.Report) && one.Report!.Progress.IsWitness))
            return;
        Comparison.Difference = ClassDifference.Outvoted;
        _outvotedIn = Raft.Term;
        own.Notice(replica.Applied);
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
            members.ReportOf(voter) is { Differs: false } report && report.Progress.Applied >= own.NoticedAt;
    }

    [LoggerMessage(LogLevel.Warning, "{Node} hands the leadership to {Successor}: its own {Class} differs")]
    private static partial void LogHandOver(ILogger logger, NodeId node, NodeId successor, string @class);

    /// <summary>Whether a report is from after the last entry that may have ended a difference.</summary>
    private bool IsRecent(ClassReport? report) =>
        report?.Progress.Applied >= LogIndex.Max(Comparison.SettledAt, Raft.Snapshot.Index);
}
