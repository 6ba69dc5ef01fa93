using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>How often the etcd clients of a seed draw each kind of operation, in parts of the sum.</summary>
internal sealed record EtcdMix
{
    public int Ranges { get; init; }

    public int Puts { get; init; }

    public int Deletes { get; init; }

    public int Transactions { get; init; }

    public int Compactions { get; init; }

    public int Leases { get; init; }

    public int Watches { get; init; }

    public int Locks { get; init; }

    /// <summary>Calls of the service Auth. Without them, authentication stays off.</summary>
    public int Users { get; init; }

    /// <summary>Calls of the services Cluster and Maintenance.</summary>
    public int Members { get; init; }

    public int Snapshots { get; init; }

    /// <summary>The percentage of operations after which the caller reads at once, from any member.</summary>
    public int ReadBackPercent { get; init; }

    /// <summary>Ranges that take many turns, while other clients change and compact their keys.</summary>
    public static EtcdMix LongReads { get; } =
        new() { Ranges = 15, Puts = 30, Deletes = 3, Transactions = 8, Compactions = 20, Snapshots = 2 };

    /// <summary>Locks and watches that wait while the history is compacted and the leader is lost.</summary>
    public static EtcdMix LongWaits { get; } = new() { Puts = 25, Compactions = 15, Watches = 4, Locks = 12 };

    /// <summary>All that a member keeps beside its store, and must renew when a snapshot replaces that.</summary>
    public static EtcdMix Absences { get; } =
        new() { Ranges = 4, Puts = 25, Deletes = 3, Leases = 3, Watches = 8, Locks = 8, Users = 3, Members = 10 };

    public static EtcdMix Draw(IDecisions choose, OperatorSettings? theOperator = null) => new()
    {
        Ranges = Pick(choose, "ranges", 10, 25),
        Puts = Pick(choose, "puts", 10, 25),
        Deletes = Pick(choose, "deletes", 2, 8),
        Transactions = Pick(choose, "transactions", 0, 8, 25),
        Compactions = Pick(choose, "compactions", 0, 3, 12),
        Leases = Pick(choose, "leases", 0, 5, 15),
        Watches = Pick(choose, "watches", 0, 4, 8),
        Locks = Pick(choose, "locks", 0, 0, 5, 12),
        // With etcd's flags, the operator calls the members without a login.
        Users = theOperator is { UsesEtcdFlags: true } ? 0 : Pick(choose, "users", 0, 0, 15),
        Members = theOperator is null ? Pick(choose, "members", 0, 0, 8) : 0,
        Snapshots = Pick(choose, "snapshots", 0, 1, 2),
        ReadBackPercent = Pick(choose, "read back", 0, 10, 30),
    };
}
