namespace RaftKv.Platform;

/// <summary>
/// The single thread of a node or a client. Its code runs one callback at a time, so it needs no locks. Awaits resume
/// here because the loop is the current synchronization context.
/// </summary>
public abstract class NodeLoop : SynchronizationContext
{
    /// <summary>Whether the caller runs on this loop.</summary>
    public abstract bool IsCurrent { get; }

    /// <summary>Whether the loop has stopped. A stopped loop drops posts.</summary>
    public abstract bool IsStopped { get; }

    /// <summary>Grows each time the loop has looked for input. It stays 0 if a loop does not count turns.</summary>
    internal long TurnNumber { get; private protected set; }

    /// <inheritdoc/>
    public sealed override void Send(SendOrPostCallback d, object? state) =>
        throw new NotSupportedException("A loop never blocks on another: use Post.");

    /// <inheritdoc/>
    public sealed override SynchronizationContext CreateCopy() => this;
}
