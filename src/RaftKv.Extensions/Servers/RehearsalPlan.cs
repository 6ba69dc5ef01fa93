namespace RaftKv.Extensions;

/// <summary>
/// Says when a temporary server restores a state machine from its own snapshot. Each time costs the whole state, so
/// the pauses soon double.
/// </summary>
internal sealed class RehearsalPlan
{
    private const int FirstChanges = 32;

    private long _changes;

    /// <summary>Counts a change of the state, and says whether a restore follows it.</summary>
    public bool CountChange() => ++_changes <= FirstChanges || long.IsPow2(_changes);

    /// <summary>Says where an exception comes from, because the test has asked for no snapshot.</summary>
    public static InvalidOperationException Failure(Exception cause) => new(
        "A temporary server restores its state machine from its own snapshot, as a restart would, and that has "
        + $"failed: {cause.Message}",
        cause);

    /// <exception cref="InvalidDataException">The hashes differ.</exception>
    public static void RequireSameHash(ulong before, ulong after)
    {
        if (before != after)
            throw new InvalidDataException("The restored state has another StateHash.");
    }
}
