namespace RaftKv.KeyValue;

/// <summary>The consistency of a read. All levels except <see cref="Stale"/> are linearizable.</summary>
public enum ReadConsistency : byte
{
    /// <summary>The leader writes the read to the log like a write, which costs a flush on a majority.</summary>
    Log = 0,

    /// <summary>
    /// The leader confirms with one round of heartbeats that it still leads. All waiting reads share the round. The
    /// server answers when it has applied everything that was committed by then (dissertation §6.4). Nothing is
    /// written.
    /// </summary>
    ReadIndex,

    /// <summary>
    /// Like <see cref="ReadIndex"/>, but without the round of heartbeats while the leader has a lease. This relies on
    /// the limit for clock drift (§6.4.1).
    /// </summary>
    Lease,

    /// <summary>
    /// The server answers at once from its own state, which may be old. The response is marked as stale.
    /// </summary>
    Stale,
}
