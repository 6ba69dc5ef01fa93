namespace RaftKv.Server;

/// <summary>What a replica does with a cut of its state. Each state begins and ends in <see cref="Idle"/>.</summary>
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
