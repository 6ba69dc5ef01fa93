namespace RaftKv.Node.Startup;

/// <summary>The format of a node's log.</summary>
internal enum LogFormat
{
    /// <summary>Lines for people.</summary>
    Text,

    /// <summary>The lines of <see cref="JsonLogFormatter"/>.</summary>
    Json,
}
