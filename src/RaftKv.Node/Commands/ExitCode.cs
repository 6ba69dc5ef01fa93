namespace RaftKv.Node.Commands;

/// <summary>Exit codes of the process.</summary>
internal static class ExitCode
{
    public const int Good = 0;

    /// <summary>An operation failed, or a node stopped because of a fault.</summary>
    public const int Failed = 1;

    /// <summary>Wrong usage or bad input.</summary>
    public const int Usage = 2;

    /// <summary>A <see cref="QuestionCommand"/> has failed, so that its answer is unknown.</summary>
    public const int NoAnswer = 3;
}
