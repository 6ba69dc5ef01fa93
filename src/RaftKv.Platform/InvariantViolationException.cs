namespace RaftKv.Diagnostics;

/// <summary>
/// A property that Raft relies on does not hold. The node that detects this stops, because it could lose data or
/// diverge.
/// </summary>
public sealed class InvariantViolationException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="invariant">The property's name as in the Raft paper, such as "log matching".</param>
    /// <param name="details">The numbers that contradict the property.</param>
    public InvariantViolationException(string invariant, string details)
        : base($"{invariant}: {details}") => Invariant = invariant;

    /// <summary>The name of the violated property.</summary>
    public string Invariant { get; }
}
