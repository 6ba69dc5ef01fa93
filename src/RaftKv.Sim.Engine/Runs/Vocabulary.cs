using System.Text.RegularExpressions;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// Interprets the texts of a trace for pictures and reports. This class knows the lines that the simulator writes. A
/// scenario derives from it to add those of its system.
/// </summary>
internal partial class Vocabulary
{
    public static Vocabulary General { get; } = new();

    /// <summary>Explains the columns of a printed trace.</summary>
    public virtual string TraceLegend =>
        "Each line has the simulated seconds, the host (- for the world), the kind of the event and its details.";

    /// <summary>The kinds of messages between servers that the legend of a picture names.</summary>
    public virtual IReadOnlyList<MessageKindName> MessageKinds => [new("append", "between servers")];

    /// <summary>Returns the kind of a message between servers: the name of its colour in page.css.</summary>
    public virtual string KindOf(string message) => "append";

    /// <summary>Whether a message only answers a heartbeat if its sender has said the same before.</summary>
    public virtual bool IsHeartbeatIfRepeated(string message) => false;

    /// <summary>Removes from a message what the arrow in a picture shows already.</summary>
    public virtual string WithoutAddress(string message) => message;

    /// <summary>Removes the numbers that differ when a message is sent again.</summary>
    public virtual string WithoutCounters(string text) => text;

    /// <summary>The text of a message in a sequence diagram; null leaves the message out.</summary>
    public virtual string? InDiagram(string message) => message;

    /// <summary>The note for a new role or term in a sequence diagram; null leaves it out.</summary>
    public virtual string? InDiagram(string role, long term) => $"{new NodeState(role, term)}";

    /// <summary>Whether a line occurs all the time or repeats others, so that it explains nothing.</summary>
    public virtual bool IsRoutine(in TraceLine line) =>
        line.Kind is TraceKind.Connection or TraceKind.Clock or TraceKind.Probe or TraceKind.Lose
        || line.IsHeartbeat
        || RoutineText().IsMatch(line.Text);

    /// <summary>Describes an incident that has no line in the trace.</summary>
    public virtual string DescribeSilent(Incident incident) => incident.Concern == Concern.Crash
        // This concern also has pauses and changes of the leader, so its name would mislead.
        ? "a fault is planned but hits no server; it only changes the random choices after it"
        : $"{incident.Concern}: nothing visible, but it changes the random choices after it";

    /// <summary>Says what a violated property demands.</summary>
    public virtual string Explain(string property) => property switch
    {
        "linearizability" =>
            "Some order of the operations must explain all answers. Each operation takes effect once, between its "
            + "call and its answer. One that fails has no effect. One whose outcome is unknown may have one.",
        "time passes" =>
            "A server must wait when it has nothing to do. A real server would use a whole core here.",
        "a server stops when its disk fails" =>
            "After a failed write or flush, nobody knows what is on the disk. So the server must not go on.",
        "progress after the faults" =>
            "When all faults have ended, the system must recover by itself, and every client must get its answer.",
        "operations are fast without faults" =>
            "Nothing breaks in this run, so no operation should wait for a time-out. A slow one points to bytes or a "
            + "wake-up that the program itself has lost.",
        "programs notice closed connections" =>
            "A read of 0 bytes means that the peer has closed the connection. More reads only waste a core.",
        _ => property,
    };

    /// <summary>First starts, and flushes of names: a crash tells which names were not flushed.</summary>
    [GeneratedRegex("^incarnation 1$|^flush the directory")]
    private static partial Regex RoutineText();
}

/// <summary>An entry in the legend of a picture.</summary>
/// <param name="Kind">A result of <see cref="Vocabulary.KindOf"/>.</param>
/// <param name="Name">The words for the reader.</param>
internal sealed record MessageKindName(string Kind, string Name);
