namespace RaftKv.Sim;

/// <summary><c>Run</c> or <c>Replay</c> of a <see cref="Scenario"/> has failed.</summary>
public sealed class ScenarioException : Exception
{
    internal ScenarioException(ulong? seed, string? property, string message)
        : base(message) => (Seed, Property) = (seed, property);

    /// <summary>The seed; null if all seeds together have missed something, such as a <c>Sometimes</c>.</summary>
    public ulong? Seed { get; }

    /// <summary>The name of the violated property; null if the seed has got no verdict.</summary>
    public string? Property { get; }
}
