using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The plain mix: the percentage of each kind of operation. The rest are Puts.</summary>
internal sealed record WorkloadMix
{
    /// <summary>The mix of a seed that has other clients.</summary>
    public static WorkloadMix Unused { get; } = new() { Gets = 0, Appends = 0 };

    public required int Gets { get; init; }
    public required int Appends { get; init; }
    public int Deletes { get; init; }
    public int Swaps { get; init; }
    public int Scans { get; init; }
    public int Transactions { get; init; }

    /// <summary>Watches, reads of earlier revisions, and compactions.</summary>
    public int Past { get; init; }

    /// <summary>Leases, with keys that end with them.</summary>
    public int Locks { get; init; }

    /// <summary>
    /// True if the checker has to search for an order of the operations. It cannot check keys separately if one
    /// operation uses several of them, and an absent key does not identify the Delete. With many callers, a search
    /// takes too long.
    /// </summary>
    public bool NeedsSearch => Deletes + Scans + Transactions > 0;

    /// <summary>Draws a mix. Many seeds need no search.</summary>
    public static WorkloadMix Draw(IDecisions choose, bool maySearch, int past, int locks)
    {
        var search = maySearch && choose.Choose("search", 3) > 0;
        return new WorkloadMix
        {
            Gets = Pick(choose, "gets", 20, 35),
            Appends = Pick(choose, "appends", 10, 25),
            Deletes = search ? Pick(choose, "deletes", 0, 5, 10) : 0,
            Swaps = Pick(choose, "swaps", 0, 5, 20),
            Scans = search ? Pick(choose, "scans", 0, 2, 5) : 0,
            Transactions = search ? Pick(choose, "transactions", 2, 5, 10) : 0,
            Past = past,
            Locks = locks,
        };
    }

    /// <summary>The mix as text, for the trace.</summary>
    public override string ToString() =>
        $"{Gets} % gets, {Appends} % appends, {Deletes} % deletes, {Swaps} % swaps, {Scans} % scans, "
        + $"{Transactions} % transactions, {Past} % watches and reads of the past, {Locks} % locks, the rest puts";
}
