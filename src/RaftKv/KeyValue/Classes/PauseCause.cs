namespace RaftKv.KeyValue;

/// <summary>The label of a pause in the metrics. A pause with several causes gets the last of these.</summary>
internal enum PauseKind
{
    Queries,
    Leader,
    Shadow,
    Comparison,
    Snapshot,
    Memory,
    Load,
    Version,
}

/// <summary>Something for which the calls of a class wait.</summary>
/// <param name="Kind">Its label.</param>
/// <param name="Text">Its words in the log.</param>
internal sealed record PauseCause(PauseKind Kind, string Text)
{
    public static PauseCause Queries { get; } = new(PauseKind.Queries, "queries");

    public static PauseCause EarlierEntries { get; } = new(PauseKind.Leader, "the entries of earlier leaders");

    public static PauseCause Reports { get; } = new(PauseKind.Leader, "the clocks and versions of the members");

    public static PauseCause Shadow { get; } = new(PauseKind.Shadow, "its shadow, which lags");

    public static PauseCause Comparison { get; } = new(PauseKind.Comparison, "a comparison of the state");

    public static PauseCause Snapshot { get; } = new(PauseKind.Snapshot, "a snapshot");

    public static PauseCause Memory { get; } =
        new(PauseKind.Memory, "a measurement of the state, which may have filled its memory");

    public static PauseCause Load { get; } = new(PauseKind.Load, "the loading of a snapshot");

    public static PauseCause Version { get; } = new(PauseKind.Version, "a new version");

    public static PauseCause CheckFor(HostedVersion version) =>
        new(PauseKind.Version, $"the check for version {version.Number}");

    public static PauseCause BeginningOf(HostedVersion version) =>
        new(PauseKind.Version, $"the beginning of version {version.Number}");
}
