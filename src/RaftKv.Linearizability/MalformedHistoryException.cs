using System.ComponentModel;

namespace RaftKv.Linearizability;

/// <summary>A history file is malformed. The message names the file, the line and the first mistake.</summary>
public sealed class MalformedHistoryException : Exception
{
    /// <summary>Creates the exception for a line of a file.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public MalformedHistoryException(string file, int line, string reason)
        : base($"{file}:{line}: {reason}") => (File, Line, Reason) = (file, line, reason);

    /// <summary>The name of the file.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string File { get; }

    /// <summary>The line, counted from 1.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int Line { get; }

    /// <summary>The mistake.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Reason { get; }
}
