using RaftKv.Consensus;

namespace RaftKv.Parts.Scripts;

/// <summary>The amount of output of a script.</summary>
internal enum LogLevel
{
    None,
    Info,

    /// <summary>Also prints each change in the leader's view of its followers.</summary>
    Debug,
}

/// <summary>The output of a command: one aligned line for each event, beginning with the node.</summary>
internal sealed class Transcript
{
    private readonly List<string> _lines = [];

    public LogLevel Level { get; set; } = LogLevel.Info;

    public void Event(NodeId node, string kind, string details)
    {
        if (Level != LogLevel.None)
            _lines.Add($"{node,-3} {kind,-10} {details}".TrimEnd());
    }

    /// <summary>Adds a line that is printed at every level.</summary>
    public void Answer(NodeId node, string details) => _lines.Add($"{node,-3} {details}");

    /// <summary>The lines since the last call.</summary>
    public List<string> Take()
    {
        List<string> taken = [.. _lines];
        _lines.Clear();
        return taken;
    }
}
