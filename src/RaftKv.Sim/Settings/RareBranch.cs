namespace RaftKv.Sim.Settings;

/// <summary>A course of events that random faults hardly ever bring about. Schedule files store these names.</summary>
internal enum RareBranch
{
    /// <summary>The answer to a forwarded command is lost, and then its leader is replaced.</summary>
    LostPlacement,

    /// <summary>A demoted voter loses its disk in an idle cluster.</summary>
    WipedDemotedVoter,

    /// <summary>A follower is removed while it hears its leader.</summary>
    Removal,

    /// <summary>A follower is removed while it is cut off.</summary>
    MissedRemoval,

    /// <summary>The successor of a transfer crashes after it has deposed the leader.</summary>
    LostTransfer,
}
