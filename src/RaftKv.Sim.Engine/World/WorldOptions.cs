using Microsoft.Extensions.Logging;

namespace RaftKv.Sim.World;

/// <summary>The options of a world.</summary>
public sealed record WorldOptions
{
    /// <summary>The options of the network.</summary>
    public NetworkOptions Network { get; init; } = new();

    /// <summary>True to record the trace as text.</summary>
    public bool RecordsTrace { get; init; }

    /// <summary>
    /// The detector of the thread that runs the world; null: the world only checks its own callbacks. Code that
    /// uses channels, semaphores or other asynchronous types of .NET needs one.
    /// </summary>
    public EscapeDetector? EscapeDetector { get; init; }

    /// <summary>Receives the log messages of nodes; null: the trace does.</summary>
    public ILoggerFactory? Logging { get; init; }

    /// <summary>
    /// Whether the nodes run a user's code. Then the world watches its tasks and its messages, and runs the steps of
    /// .NET's asynchronous types. The store needs none of that, and compiled programs have a runtime of their own.
    /// </summary>
    internal bool RunsUserCode { get; init; } = true;
}
