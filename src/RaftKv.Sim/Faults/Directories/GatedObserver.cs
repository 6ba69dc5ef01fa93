using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sim.Faults;

/// <summary>Passes the events of a replica to the checks of a cluster, as long as it belongs to that cluster.</summary>
internal sealed class GatedObserver(ReplicaObserver checks, Func<bool> belongs) : ReplicaObserver
{
    private ReplicaObserver? Checks => belongs() ? checks : null;

    public override void Sending(in Message message) => Checks?.Sending(message);

    public override void Applied(in LogEntry entry) => Checks?.Applied(entry);

    public override void Restored(SnapshotId snapshot) => Checks?.Restored(snapshot);

    public override void Refused(Notice refusal) => Checks?.Refused(refusal);

    public override void ReadDecided(in ReadResult read) => Checks?.ReadDecided(read);

    public override void TurnEnded() => Checks?.TurnEnded();
}
