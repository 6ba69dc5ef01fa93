using System.ComponentModel;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Observes a replica for metrics, traces and the simulator's checks. Its methods run on the node's loop in the middle
/// of a turn. They must not call the replica.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class ReplicaObserver
{
    /// <summary>Called when the replica sends a message. The state that the message promises must be durable.</summary>
    public virtual void Sending(in Message message)
    {
    }

    /// <summary>Called when the state machine has applied an entry.</summary>
    public virtual void Applied(in LogEntry entry)
    {
    }

    /// <summary>Called when a received snapshot has replaced the state machine's content.</summary>
    public virtual void Restored(SnapshotId snapshot)
    {
    }

    /// <summary>Called when the core has refused a message that no correct server sends.</summary>
    public virtual void Refused(Notice refusal)
    {
    }

    /// <summary>Called when the core has confirmed or refused a read without a log entry.</summary>
    public virtual void ReadDecided(in ReadResult read)
    {
    }

    /// <summary>Called when the loop has finished a turn. The core's state is consistent.</summary>
    public virtual void TurnEnded()
    {
    }
}
