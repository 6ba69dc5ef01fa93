using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>What happens to the sweep's own class.</summary>
internal sealed record ClassSettings
{
    /// <summary>The version of the first servers' code; 0: it declares none.</summary>
    public int FirstRelease { get; init; }

    /// <summary>The mean time between two restarts with newer code; zero: only an operator deploys.</summary>
    public TimeSpan DeployEvery { get; init; }

    /// <summary>How long the check for a version takes, and so does a reload at its beginning.</summary>
    public TimeSpan VersionWork { get; init; }

    /// <summary>The length of a snapshot at which the state fills the memory; 0: there is no limit.</summary>
    public int RoomBytes { get; init; }

    /// <summary>The temporary objects of each command, in the unit of <see cref="RoomBytes"/>.</summary>
    public int GarbageBytes { get; init; }

    /// <summary>The most bytes of history that each server keeps; 0: none.</summary>
    public int HistoryBytes { get; init; }

    /// <summary>Whether a caller that waits for a query is joined by others who wait for the same one.</summary>
    public bool WaitsInCrowds { get; init; }

    /// <summary>Whether some queries go to any server, if the members are fixed.</summary>
    public bool AsksFollowers { get; init; }

    /// <summary>Whether the first server's clock may be wrong before the server has ever run.</summary>
    public bool BeginsWithWrongClock { get; init; }

    /// <summary>Whether the servers have <c>Start=Auto</c>; see <see cref="Clients.AutoStart"/>.</summary>
    public bool StartsAuto { get; init; }

    /// <summary>Whether such servers have <c>WaitForAllMembers</c>; see <see cref="Clients.ClassGrowth"/>.</summary>
    public bool WaitsForAllMembers { get; init; }

    /// <summary>Whether the servers have permissions; see <see cref="Clients.ClassDashboard"/>.</summary>
    public bool HasDashboard { get; init; }

    /// <summary>Whether servers may differ; see <see cref="Clients.ClassDrift"/>.</summary>
    public bool Drifts { get; init; }

    /// <summary>Whether a server also differs after the faults, whose restarts undo most differences.</summary>
    public bool DriftsAtEnd { get; init; }

    /// <summary>Whether some commands have idempotency keys, which clients use again.</summary>
    public bool UsesKeys { get; init; }

    /// <summary>Whether the servers get new runtimes; see <see cref="Clients.ClassRuntimes"/>.</summary>
    public bool ChangesRuntime { get; init; }

    /// <summary>Whether one more version is deployed after the faults, which let few versions begin.</summary>
    public bool DeploysAtEnd { get; init; }

    public static ClassSettings? Draw(
        IDecisions choose, SeedKind? kind, ClusterFaultSettings faults, TimeSpan timePerNode, TimeSpan electionTimeout)
    {
        // Other kinds count on calm servers.
        var deploys = kind is SeedKind.General or SeedKind.Snapshots or SeedKind.Rivals or SeedKind.Members
            or SeedKind.ReadLeases;
        var upgrades = deploys || kind == SeedKind.Operator;
        // A server that is removed before it has run takes a new id, and the faults know each machine by its first.
        var keepsFounders = faults is { MembershipEvery.Ticks: 0, DiskLossAfter.Ticks: 0 };
        return new ClassSettings
        {
            FirstRelease = Pick(choose, "release", 0, 0, 1, 1, 1, 2),
            DeployEvery = deploys ? timePerNode / 5 : default,
            RoomBytes = Pick(choose, "room", 0, 0, 300, 800),
            GarbageBytes = 100,
            HistoryBytes = Pick(choose, "history", 0, 30_000, 1_000_000),
            WaitsInCrowds = true,
            AsksFollowers = true,
            BeginsWithWrongClock = Often(choose, "wrong first clock"),
            StartsAuto = deploys && keepsFounders && choose.Choose("starts by itself", 3) > 0,
            WaitsForAllMembers = Often(choose, "waits for all members"),
            VersionWork = upgrades ? electionTimeout * Pick(choose, "work for a version", 0, 3, 3, 5) : default,
            DeploysAtEnd = deploys,
            HasDashboard = (upgrades || kind == SeedKind.Availability) && choose.Choose("dashboard", 4) > 0,
            Drifts = deploys && choose.Choose("drifts", 2) == 1,
            DriftsAtEnd = deploys,
            UsesKeys = Often(choose, "idempotency keys"),
            ChangesRuntime = deploys && Often(choose, "new runtimes"),
        };
    }
}
