namespace RaftKv.Sim.Settings;

/// <summary>What a seed stresses. It is the first thing that a seed draws. Schedule files store these names.</summary>
internal enum SeedKind
{
    Etcd,
    Operations,
    Operator,
    Bottleneck,
    Availability,
    Directories,
    FixedDisks,
    Embedded,

    // The other kinds have Clerks with the plain mix, or a replicated class.
    General,
    Snapshots,
    ReadLeases,
    Members,
    Rivals,
    HeldReplies,
    Hours,
    Refusals,
    SlowConnects,

    // Only saved schedules have these.
    HangingDisk,
    SlowLeader,
}
