using Microsoft.Extensions.Logging;

namespace RaftKv.Sim.World;

/// <summary>A log message with its named values.</summary>
/// <param name="Level">Its level.</param>
/// <param name="Event">The name of its event, which is usually that of the method that logs it.</param>
/// <param name="State">The template and the values that the caller has passed to the logger.</param>
internal sealed record LoggedLine(LogLevel Level, string? Event, object? State)
{
    /// <summary>The value of a placeholder; null if the message has none of that name.</summary>
    public object? this[string name] =>
        (State as IEnumerable<KeyValuePair<string, object?>>)?.FirstOrDefault(value => value.Key == name).Value;

    public override string ToString() => $"{State}";
}
