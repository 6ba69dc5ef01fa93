namespace RaftKv.Sim.Settings;

/// <summary>The parts of the product that a seed may use, and the scripts that it may follow.</summary>
internal static class FeatureTraits
{
    public static Trait EtcdClients { get; } = new("etcd's clients", seed => seed.Etcd is not null);

    public static Trait EtcdUsers { get; } = new("etcd's users", seed => seed.Etcd is { Mix.Users: > 0 });

    public static Trait EtcdFlags { get; } = new(
        "etcd's flags", seed => seed is { Operator.UsesEtcdFlags: true } or { Directories.Command: StartCommand.Etcd });

    public static Trait EveryOperation { get; } = new("every operation", seed => seed.Operations is not null);

    public static Trait ClerkUsers { get; } = new("Clerks' users", seed => seed.Operations is { HasUsers: true });

    public static Trait ClerkLocks { get; } = new("Clerks' locks", seed => seed.Operations is { Locks: > 0 });

    public static Trait LoadBalancer { get; } = new(
        "load balancer", seed => seed.Operations is { HasLoadBalancer: true } && seed.HasFixedMembers());

    public static Trait Shards { get; } = new("shards", seed => seed.Shards > 0);

    public static Trait SideGroups { get; } = new(
        "side groups", seed => seed is { SideGroups: > 0 } or { Operations.HasTally: true });

    public static Trait Class { get; } = new("class", seed => seed.HostsClass is true);

    public static Trait AutoStart { get; } = new(
        "founders with Start=Auto", seed => seed.Class is { StartsAuto: true });

    public static Trait FullStore { get; } = new(
        "full store",
        seed => seed is { Storage.Limits.MaxStoreBytes: > 0 } or { Etcd.Space.QuotaBytes: > 0 }
            or { Class.RoomBytes: > 0 });

    public static Trait FewVoters { get; } = new("fewer than three founders", seed => seed.Nodes < 3);

    public static Trait ReadLeases { get; } = new("read leases", seed => seed.Raft.LeaseReads);

    public static Trait ValuesOnDisk { get; } = new("values on disk", seed => seed.Storage.ValuesOnDisk != 0);

    public static Trait FrequentSnapshots { get; } = new(
        "frequent snapshots", seed => seed.Storage.SnapshotEveryEntries <= 10);

    public static Trait SnapshotRate { get; } = new("snapshot rate", seed => seed.Raft.SnapshotBytesPerSecond > 0);

    public static Trait ShortSessions { get; } = new(
        "short sessions", seed => seed.Storage.Limits.SessionTimeout.TotalSeconds <= 3);

    public static Trait ClientsChangeMembers { get; } = new(
        "clients change members", seed => seed is { Etcd.ChangesMembers: true } or { Operations.ChangesMembers: true });

    public static Trait LoadedRecovery { get; } = new(
        "recovery under load", seed => seed.RecoversUnderLoad, seed => seed with { RecoversUnderLoad = true });

    public static Trait Operator { get; } = new("operator", seed => seed.Operator is not null);

    public static Trait LostDirectories { get; } = new("lost directories", seed => seed.Directories is not null);

    public static Trait SteadyClient { get; } = new("steady client", seed => seed.Availability is not null);

    public static Trait Bottleneck { get; } = new("bottleneck", seed => seed.Bottleneck is not null);

    public static Trait FixedDisks { get; } = new("fixed disks", seed => seed.FixedDisks is not null);

    public static Trait PunctualCalls { get; } = new(
        "punctual calls", seed => seed.Operations is { IsFaultFree: true });

    public static Trait FastFailovers { get; } = new("fast failovers", seed => seed.ClusterFaults.RefusesConnections);

    public static Trait HeldReplies { get; } = new("held replies", seed => seed.ClusterFaults.HoldsReplies);

    public static Trait BareMajority { get; } = new("bare majority", seed => seed.ClusterFaults.RepairsBareMajority);

    public static Trait Hours { get; } = new("hours", seed => seed.Kind == SeedKind.Hours);
}
