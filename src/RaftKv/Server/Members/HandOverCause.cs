namespace RaftKv.Server;

/// <summary>Why a replica should not lead. <see cref="SuccessorPolicy"/> decides what follows from it.</summary>
internal enum HandOverCause
{
    /// <summary>Its node leads more groups than another one.</summary>
    Imbalance,

    /// <summary>It applies its entries more slowly than a voter.</summary>
    AppliesSlowly,

    /// <summary>It applies nothing.</summary>
    AppliesNothing,

    /// <summary>Its disk is short of space.</summary>
    ShortDisk,

    /// <summary>The state has outgrown the heap that its application leaves to it.</summary>
    FullHeap,

    /// <summary>Its state machine waits for disk space.</summary>
    MachineWaits,

    /// <summary>Its class differs from that of the others.</summary>
    Differs,
}
