namespace RaftKv.Sim.World;

/// <summary>
/// The purpose of a stream of decisions. Each purpose has its own random generators, so a change to one, such as a
/// removed fault, does not change the others.
/// </summary>
internal enum Concern
{
    /// <summary>Choices before the start: cluster size, kinds of faults, limits.</summary>
    Configuration,

    /// <summary>The operations of the clerks, and their times.</summary>
    Workload,

    /// <summary>Delays, losses and duplicates. One lane for each direction of a link.</summary>
    Network,

    /// <summary>Latencies and errors of disks. One lane for each node.</summary>
    Disk,

    /// <summary>Start values, rates and jumps of clocks. One lane for each node.</summary>
    Clock,

    /// <summary>Crashes, pauses and restarts of nodes.</summary>
    Crash,

    /// <summary>Partitions and slow links.</summary>
    Partition,

    /// <summary>Random numbers that nodes ask for, such as election time-outs. One lane for each node.</summary>
    Entropy,

    /// <summary>Changes of membership, and their times.</summary>
    Membership,

    /// <summary>Where threads of programs change places. One lane for each host.</summary>
    Threads,

    /// <summary>What a user has done in the page of <c>play</c>. It draws nothing.</summary>
    Script,
}
