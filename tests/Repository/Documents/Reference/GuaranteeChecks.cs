using RaftKv.Rigs;
using RaftKv.Sim.Checks;
using static RaftKv.Sim.Checks.SeedChecks;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>Says which checks judge the properties that the page of the guarantees names.</summary>
internal static class GuaranteeChecks
{
    private const string Guarantees = "src/RaftKv.Sim/Checks/Guarantees.md";

    /// <summary>The checks that run a file, or the files of a folder. The first row that matches counts.</summary>
    private static readonly (string Path, SeedCheck[] Checks)[] _places =
    [
        ("Checks/AvailabilityCheck.cs", [Availability]),
        ("Checks/Classes/VersionPauses.cs", [LastVersion]),
        ("Checks/Classes/", [ReplicatedClass]),
        ("Checks/Clerk/CheckedHistory.cs", [SeedChecks.Linearizability]),
        ("Checks/Clerk/RequestResults.cs", [Invariants]),
        ("Checks/Clerk/RevisionOrder.cs", [SeedChecks.Linearizability]),
        ("Checks/Clerk/ServerMetrics.cs", [Metrics]),
        ("Checks/Clerk/", [Clerks, Permissions]),
        ("Checks/Etcd/", [EtcdOracle]),
        ("Checks/LeaseDelayCheck.cs", [Invariants]),
        ("Checks/LeaseTimeCheck.cs", [Invariants]),
        ("Checks/Raft/", [Invariants]),
        ("Clients/Bottleneck/", [Throughput]),
        ("Clients/Classes/", [ReplicatedClass]),
        ("Clients/Clerk/StoreAloneCheck.cs", [StoreAlone]),
        ("Clients/Clerk/TallyBuilds.cs", [Recovery]),
        ("Clients/Clerk/TallyService.cs", [Recovery]),
        ("Clients/Clerk/", [Clerks, Permissions]),
        ("Clients/Etcd/EtcdFinalChecks.cs", [EtcdStreams]),
        ("Clients/Etcd/", [EtcdOracle]),
        ("Clients/Hiccups/", [SeedChecks.Hiccups]),
        ("Clients/RareBranches/", [RareBranches]),
        ("Clients/SickMinority/MemberClaims.cs", [SickMinority, SeedChecks.Hiccups, RareBranches]),
        ("Clients/SickMinority/", [SickMinority]),
        ("Cluster/ExitCheck.cs", [Recovery]),
        ("Cluster/Internals/CrashPoints.cs", [SeedChecks.Beliefs]),
        ("Cluster/Machine.cs", [Recovery]),
        ("Cluster/RoutineDuties.cs", [UnderLoad]),
        ("Faults/CatchUpCheck.cs", [CatchUp]),
        ("Faults/Directories/", [WithoutDirectories]),
        ("Faults/RecoveryUnderLoad.cs", [UnderLoad]),
        ("Faults/RollingRestartCheck.cs", [RollingRestart]),
        ("Seeds/FixedDiskSimulation.cs", [Disks]),
        ("Seeds/HiccupPhase.cs", [SeedChecks.Hiccups]),
        ("Seeds/PassingShortage.cs", [Disks]),
        ("Seeds/RareBranchPhase.cs", [RareBranches]),
        ("Seeds/SickMinorityPhase.cs", [SickMinority]),
        ("Seeds/Simulation.cs", [Recovery]),

        // A fault of some seeds and the search of the core repeat what other files check.
        ("Faults/ReadProbes.cs", []),
        ("Search/", []),
    ];

    /// <summary>The Clerks' clients judge these properties only when they have deadlines.</summary>
    private static readonly string[] _timed =
        ["a lease ends in time", "a waiter gets its lock in time", "a watch gets its event in time"];

    /// <returns>Each property of a guarantee, with its checks.</returns>
    public static IEnumerable<(string Property, SeedCheck[] Checks)> Read()
    {
        var page = Repository.Read(Guarantees);
        return from property in PropertyIndex.Read()
               where page.Contains($"`{property.Key}`", StringComparison.Ordinal)
               let checks = property.Value.SelectMany(file => ChecksOf(property.Key, file))
               select (property.Key, SeedChecks.All.Intersect(checks).ToArray());
    }

    private static SeedCheck[] ChecksOf(string property, string file)
    {
        var (path, checks) = Array.Find(
            _places, place => file.StartsWith(PropertyIndex.Simulator + place.Path, StringComparison.Ordinal));
        if (checks is null)
            throw new InvalidOperationException($"Say in {nameof(GuaranteeChecks)} which check runs {file}.");
        return path == "Clients/Clerk/" && _timed.Contains(property) ? [Deadlines] : checks;
    }
}
