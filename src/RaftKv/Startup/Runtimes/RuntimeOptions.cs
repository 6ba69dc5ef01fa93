namespace RaftKv.Startup;

/// <summary>The .NET that runs a user's class or state machine; see <see cref="RuntimeGuard"/>.</summary>
/// <param name="Major">Its major version.</param>
internal sealed record RuntimeOptions(int Major)
{
    /// <summary>The major version under which the operator accepts a replay of any commands; 0: none.</summary>
    public int Accepted { get; init; }

    /// <summary>Whether an orderly stop saves snapshots, so that another .NET has nothing to replay.</summary>
    public bool SnapshotsAtStop { get; init; }

    /// <summary>
    /// Whether the directory shows that release 0.13.0 has used it last. That one records no runtime.
    /// </summary>
    public bool HasMarkOfRelease13 { get; init; }
}
