namespace RaftKv.Server;

/// <summary>The use of a replica's current cut. The replica is <see cref="Idle"/> between any two cuts.</summary>
internal enum SaveState
{
    /// <summary>There is no cut.</summary>
    Idle,

    /// <summary>It finds out whether an optional snapshot would fit, and writes nothing.</summary>
    Measuring,

    /// <summary>It saves the changes since the last snapshot.</summary>
    Changes,

    /// <summary>It saves the whole state, because the node needs that snapshot.</summary>
    Full,

    /// <summary>It saves the whole state on request. The node can do without that snapshot.</summary>
    Optional,
}
