using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Lets one application fill its heap with a cache, and grows the state far beyond what is left there. The others
/// restart meanwhile. Each write must succeed, that process must live and say why it lags, and later it must catch up.
/// </summary>
internal sealed class OutgrownHeap(EmbeddedCluster cluster, IDecisions choose, bool hasClass)
{
    /// <summary>Together with any of the caches, so much state exceeds the heap.</summary>
    private const int GrownPercent = 24;

    /// <summary>The time in which all members learn of a change of a heap, in election timeouts.</summary>
    private const int TimeoutsToNotice = 5;

    public void Run()
    {
        var crowded = choose.One(cluster.Programs, "crowded");
        EmbeddedProgram[] others = [.. cluster.Programs.Except([crowded])];
        crowded.CacheBytes = crowded.HeapBytes * Swarm.Pick(choose, "cache", 78, 84, 90) / 100;
        cluster.World.Sleep(cluster.ElectionTimeout * TimeoutsToNotice);

        var value = new string('y', hasClass ? EmbeddedClass.BytesPerPercent : (int)(crowded.HeapBytes / 100));
        for (var percent = 1; percent <= GrownPercent; percent++)
        {
            if (choose.Choose("restart during the growth", 12) == 0)
                Restart(choose.One(others, "restarted"));
            Write($"grown{percent}", value);
            Promise.OutgrownHeap.Require(
                crowded.LiveBytes < crowded.HeapBytes, $"{crowded.Host} runs out of memory at write {percent}");
        }

        cluster.World.Sleep(cluster.ElectionTimeout * TimeoutsToNotice);
        Promise.OutgrownHeap.Require(
            cluster.FaultsOf(crowded).Count > 0, $"{crowded.Host} lacks the state, and its status has no fault");

        crowded.CacheBytes = 0;
        Promise.OutgrownHeap.Require(
            cluster.Read(crowded, GroupId.First, $"grown{GrownPercent}") == value, $"{crowded.Host} lacks a write");
        cluster.Insist("a status without a fault", () => cluster.FaultsOf(crowded).Count == 0);
    }

    /// <summary>No majority has memory until that member is back, so the writes wait for it.</summary>
    private void Restart(EmbeddedProgram program)
    {
        cluster.Start([program]);
        cluster.Read(program, GroupId.First, "grown1");
        cluster.World.Sleep(cluster.ElectionTimeout * TimeoutsToNotice);
    }

    private void Write(string key, string value) => Promise.OutgrownHeap.Require(
        cluster.Ask(
            cluster.Client, "a write",
            clerk => hasClass ? EmbeddedClass.WriteAsync(clerk, key, value) : clerk.PutAsync(key, value).AsTask()),
        $"the write of {key} is refused, although a majority has memory");
}
