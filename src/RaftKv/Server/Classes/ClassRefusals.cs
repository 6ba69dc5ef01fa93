using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Says what a server whose class differs tells its callers and a readiness probe.</summary>
internal sealed class ClassRefusals(IReplica replica, ClassAgreement agreement, ClassHealth health, Referral referral)
{
    private const string Remedy = "Start the right code, or choose a server's state with `raftkv client trust ID`";

    private Term? _toldNoneIsSoundIn;

    /// <summary>
    /// Why a readiness probe fails. It stops the rollout of a changed build. If no server is sound, all are ready, so
    /// that a rollout can bring the repair.
    /// </summary>
    public string? WhyUnready => Leads || _toldNoneIsSoundIn == replica.Raft.Term ? null : health.OwnDifference;

    private bool Leads => replica.Raft.Role == Role.Leader && !replica.IsStopped;

    /// <summary>The answer to each call and query; <see langword="null"/> if this server may run them.</summary>
    public KvReply? Refusal()
    {
        if (health.OwnDifference is not { } difference)
            return null;
        if (!Leads)
            return referral.To(replica.IsStopped ? NodeId.None : replica.Raft.Leader);
        return agreement.AllDiffer
            ? new KvReply(KvStatus.Rejected, $"no server answers, because all differ: {difference}. {Remedy}")
            : new KvReply(KvStatus.Busy, $"{difference}. It waits for a server that does not differ");
    }

    /// <summary>Takes what the leader says in its question.</summary>
    public void Hear(ReadOnlySpan<byte> question)
    {
        if (question is [var noneIsSound])
            _toldNoneIsSoundIn = noneIsSound == 1 ? replica.Raft.Term : null;
    }
}
