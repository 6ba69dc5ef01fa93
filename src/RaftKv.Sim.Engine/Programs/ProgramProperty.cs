using System.Text.Json.Serialization;

namespace RaftKv.Sim.Programs;

/// <summary>A property that a <see cref="ProgramTest"/> demands.</summary>
/// <param name="Kind">When the condition must be true.</param>
/// <param name="Name">The name in reports.</param>
/// <param name="Condition">A method of the client's assembly that returns <c>Task&lt;bool&gt;</c>.</param>
internal sealed record ProgramProperty(PropertyKind Kind, string Name, MethodName Condition)
{
    /// <summary>True if the condition also returns a text with the values that it saw.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TellsValues { get; init; }
}

/// <summary>The times at which a condition must be true.</summary>
internal enum PropertyKind
{
    /// <summary>Whenever it has a result.</summary>
    Always,

    /// <summary>At least once, in at least one seed.</summary>
    Sometimes,

    /// <summary>At least once after the faults and the client have ended.</summary>
    Eventually,
}
