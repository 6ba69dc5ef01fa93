using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Lets the applications of some programs fill their heaps with a cache, also across restarts, and free it later. A
/// class that keeps its size must go on meanwhile. Afterwards, nothing of the shortage may be left.
/// </summary>
internal sealed class PassingFullHeap(EmbeddedCluster cluster, IDecisions choose, bool hasClass)
{
    /// <summary>From this share on, the cache alone makes a heap count as full.</summary>
    private const int FullPercent = 85;

    /// <summary>The time in which all members learn of a change of a heap, in election timeouts.</summary>
    private const int TimeoutsToNotice = 5;

    private const int SteadyWrites = 6;

    private int _keys;

    public void Run()
    {
        // No survey need have seen this burst when the shortage begins.
        for (var percent = choose.Choose("size before the shortage", 13); percent > 0; percent--)
            cluster.Write(GroupId.First, NextKey(), OnePercent('x'));
        cluster.Write(GroupId.First, "steady", "0");
        var oldestRevision = OldestRevision();

        var first = choose.One(cluster.Programs, "crowded");
        EmbeddedProgram[] crowded =
            [.. cluster.Programs.Where(program => program == first || Swarm.Often(choose, "also crowded"))];
        var cachePercent = Swarm.Pick(choose, "cache", 70, 78, 90);
        foreach (var program in crowded)
            program.CacheBytes = program.HeapBytes * cachePercent / 100;
        if (Swarm.Often(choose, "restart with the cache"))
            cluster.Start(crowded);

        for (var write = 1; write <= SteadyWrites; write++)
            WriteSteadily(write);
        if (hasClass && cachePercent >= FullPercent && crowded.Length > 1)
            RequireHeldBack(crowded);

        Array.ForEach(crowded, program => program.CacheBytes = 0);
        if (Swarm.Often(choose, "restart without the cache"))
            cluster.Start([first]);
        cluster.World.Sleep(cluster.ElectionTimeout * TimeoutsToNotice);
        RequireNoTrace(oldestRevision);
    }

    private static string OnePercent(char filler) => new(filler, EmbeddedClass.BytesPerPercent);

    private string NextKey() => $"grown{++_keys}";

    private long? OldestRevision() => cluster.Programs.Max(program => program.Store?.StateMachine.State.OldestRevision);

    /// <summary>A store may hold any write back while a heap is full.</summary>
    private void WriteSteadily(int number)
    {
        if (choose.Choose("restart during the shortage", 8) == 0)
            cluster.Start([choose.One(cluster.Programs, "restarted")]);
        cluster.World.Sleep(cluster.ElectionTimeout);
        var value = $"{number}";
        if (!hasClass)
            cluster.Run(cluster.Client, platform => cluster.TryWriteAsync(platform, GroupId.First, "steady", value));
        else if (RejectionOf("steady", value) is { } rejection)
            throw Promise.PassingHeap.Broken($"a class that keeps its size is held back: {rejection}");
    }

    /// <summary>Grows the class. It must stop well before its own limit, and the operator must learn why.</summary>
    private void RequireHeldBack(EmbeddedProgram[] crowded)
    {
        cluster.World.Sleep(cluster.ElectionTimeout * TimeoutsToNotice);
        string? rejection = null;
        for (var percent = 0; percent < 12 && rejection is null; percent++)
            rejection = RejectionOf(NextKey(), OnePercent('y'));
        Promise.PassingHeap.Require(rejection is not null, "a class keeps growing beside a full heap");
        Promise.PassingHeap.Require(NamesOne(rejection!), $"the refusal names no member with a full heap: {rejection}");
        Promise.PassingHeap.Require(
            cluster.Programs.SelectMany(cluster.FaultsOf).Any(NamesOne), "no status names a member with a full heap");

        bool NamesOne(string text) => crowded.Any(
            program => text.Contains($"the heap of {program.Self.Id.Name} ", StringComparison.Ordinal));
    }

    private void RequireNoTrace(long? oldestRevision)
    {
        foreach (var program in cluster.Programs)
        {
            var faults = cluster.FaultsOf(program);
            Promise.PassingHeap.Require(faults.Count == 0, $"{program.Host} still says: {string.Join("; ", faults)}");
        }

        for (var percent = 0; percent < 3; percent++)
            cluster.Write(GroupId.First, NextKey(), OnePercent('z'));
        Promise.PassingHeap.Require(
            hasClass || OldestRevision() == oldestRevision,
            $"the history began at revision {oldestRevision}, and now begins at {OldestRevision()}");
    }

    private string? RejectionOf(string key, string value)
    {
        string? rejection = null;
        cluster.Ask(cluster.Client, "a command", async clerk =>
        {
            try
            {
                await EmbeddedClass.WriteAsync(clerk, key, value);
            }
            catch (KvRejectedException rejected)
            {
                rejection = rejected.Message;
            }
        });
        return rejection;
    }
}
