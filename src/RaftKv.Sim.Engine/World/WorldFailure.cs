using RaftKv.Diagnostics;

namespace RaftKv.Sim.World;

/// <summary>Why a seed failed.</summary>
/// <param name="AtTicks">Virtual time of the failure.</param>
/// <param name="Node">The node on which it surfaced; null for the world itself.</param>
/// <param name="Cause">The exception.</param>
public sealed record WorldFailure(long AtTicks, string? Node, Exception Cause)
{
    /// <summary>The name of the violated property.</summary>
    public string Property => Cause switch
    {
        InvariantViolationException violation => violation.Invariant,
        UnawaitedTaskException { InnerException: InvariantViolationException violation } => violation.Invariant,
        EscapeException => "determinism",
        _ => "no unhandled exception",
    };

    /// <inheritdoc/>
    public override string ToString()
    {
        var when = $"at {Seconds.Moment(AtTicks)}{(Node is null ? "" : $" on {Node}")}";
        // The message of a violation begins with its property.
        var text = Cause is InvariantViolationException ? Cause.Message : $"{Property}: {Cause.Message}";
        return $"{WithoutControls(text)} ({when})";
    }

    /// <summary>Escapes what could control a terminal. The text keeps its lines.</summary>
    internal static string WithoutControls(string text) => string.Concat(text.Select(
        letter => char.IsControl(letter) && !char.IsWhiteSpace(letter) ? $"\\u{(int)letter:x4}" : $"{letter}"));
}

/// <summary>Simulated code used a real thread or timer, so the seed no longer determines the run.</summary>
internal sealed class EscapeException(string message) : Exception(message);
