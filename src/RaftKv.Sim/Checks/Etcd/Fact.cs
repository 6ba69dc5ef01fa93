using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>Something that a client has learnt from an answer. It must be true at an instant of the call.</summary>
/// <param name="call">The call.</param>
/// <param name="fromTicks">When the client sent the request.</param>
/// <param name="untilTicks">When the answer arrived.</param>
internal abstract class Fact(Exchange call, long fromTicks, long untilTicks)
{
    public Exchange Call => call;

    public long FromTicks => fromTicks;

    public long UntilTicks => untilTicks;

    /// <summary>The revision of the store right after that instant; 0 if the answer does not tell.</summary>
    public virtual long Revision => 0;

    /// <summary>The promise that is broken if the fact is never true.</summary>
    public virtual string Property => EtcdProperties.Linearizability;

    /// <summary>Whether a compaction with an unknown outcome could make the fact true.</summary>
    public virtual bool NeedsCompaction => false;

    /// <summary>Whether the call may have changed the store later, although it would change nothing now.</summary>
    public virtual bool HidesChanges => false;

    /// <summary>The lease that has its full time again from <see cref="FromTicks"/> on; 0: none.</summary>
    public virtual long Renews => 0;

    /// <summary>The leases whose unseen grant or end could make the fact true.</summary>
    public virtual IEnumerable<long> Leases(KeySpace keys) => [];

    /// <summary>The state after the call, if it happens at this instant; null if the fact is false then.</summary>
    public abstract EtcdState? Apply(Instant instant);

    /// <summary>Says why the fact is false at an instant.</summary>
    public abstract string Contradiction(Instant instant);
}
