namespace RaftKv.Sim.Settings;

/// <summary>A course of events that random faults hardly ever bring about. Schedule files store these names.</summary>
internal enum RareBranch
{
    /// <summary>The answer to a forwarded command is lost, and then its leader is replaced.</summary>
    LostPlacement,

    /// <summary>No follower can read a command of the leader.</summary>
    OutvotedBuild,

    /// <summary>One follower cannot read a committed command, and another one is rolled back to before it.</summary>
    MixedBuilds,

    /// <summary>A slow state machine gets several commands at once.</summary>
    Batch,

    /// <summary>A demoted voter loses its disk in an idle cluster.</summary>
    WipedDemotedVoter,

    /// <summary>A follower is removed while it hears its leader.</summary>
    Removal,

    /// <summary>A follower is removed while it is cut off.</summary>
    MissedRemoval,

    /// <summary>The successor of a transfer crashes after it has deposed the leader.</summary>
    LostTransfer,

    /// <summary>Each voter applies slowly as soon as it leads.</summary>
    SlowLeaders,

    /// <summary>A late follower applies a change between two polls of its watch.</summary>
    ChangeBetweenPolls,

    /// <summary>A state machine throws while it restores its snapshot.</summary>
    FailedRestore,
}
