using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Fills a store at rest, deletes that data and compacts it, while one member loses its power. The files of each member
/// must shrink although nobody asks for it, and nobody writes any more.
/// </summary>
internal sealed class ShrinkCheck(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
{
    public const string Property = "deleted data gives its disk back";

    private const int Values = 12;
    private const int ValueBytes = Checks.SeedChecks.BallastValueBytes;
    private const int BallastBytes = Values * ValueBytes;

    /// <summary>What may stay: the last log files, and less data than is worth a snapshot.</summary>
    private const int KeptBytes = BallastBytes / 2;

    /// <summary>Whether the ballast is much larger than everything else.</summary>
    public bool IsPossible => Members.All(member => member.Server?.StateMachine.StateBytes < ValueBytes);

    private IEnumerable<Machine> Members =>
        cluster.Machines.Where(machine => cluster.Current.Groups[0].Members!.Find(machine.Member.Id) is not null);

    public void Run()
    {
        cluster.Configure(WithRareSnapshots);
        foreach (var member in Members)
            Restart(member.Host);
        var before = Members.ToDictionary(member => member, BytesOn);
        Task? work = null;
        var options = new ClerkOptions
        {
            // The clients of the seed may have turned authentication on.
            IsInMember = true,
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. Members.Select(member => member.Address)],
            OperationTimeout = Timeout.InfiniteTimeSpan,
        };
        world.AddNode("ballast", platform => work = FillAndEmptyAsync(new Clerk(platform, options))).Start();
        world.Await("writing and deleting the ballast", () => work is { IsCompleted: true });
        // A short session may expire during an election. Then the ballast may still be there.
        if (work!.Exception?.InnerException is ClerkOutcomeUnknownException)
            return;
        work.GetAwaiter().GetResult();

        world.Sleep(world.Choose.Exponential("power loss", configuration.Faults.FlushLatency * 3));
        Restart(Swarm.Pick(world.Choose, "victim", [.. Members]).Host);
        new Settling(world, cluster, configuration).Require(
            Property, configuration.ElectionTimeout * 50, "the compaction", () => cluster.Unsettled() ?? Members
                .Where(member => BytesOn(member) > before[member] + KeptBytes)
                .Select(member => $"{member.Address} has files of {BytesOn(member)} bytes, and had {before[member]}")
                .FirstOrDefault());
    }

    /// <summary>A seed's frequent snapshots would free the disk by chance, and its trailing entries keep it.</summary>
    private static KvServerOptions WithRareSnapshots(KvServerOptions options) => options with
    {
        Replica = options.Replica with
        {
            Raft = options.Replica.Raft with { SnapshotBytesPerSecond = 0 },
            SnapshotEveryEntries = 1_000_000,
            TrailingEntries = 0,
            // A leader also keeps the entries after a snapshot that it sends.
            TrailingBytes = 0,
        },
        Storage = options.Storage with { SegmentBytes = ValueBytes, SnapshotChunkBytes = ValueBytes },
    };

    private static void Restart(SimNode host)
    {
        host.Crash(isPowerLoss: true);
        host.Start();
    }

    private static long BytesOn(Machine machine) => machine.Files.Names.Sum(machine.Files.LengthOf);

    private static async Task FillAndEmptyAsync(Clerk clerk)
    {
        await using var closing = clerk;
        for (var key = 0; key < Values; key++)
            await clerk.PutAsync($"ballast{key}", new byte[ValueBytes]);
        var revision = 0L;
        for (var key = 0; key < Values; key++)
            revision = (await clerk.DeleteAsync($"ballast{key}")).Revision;
        try
        {
            await clerk.ExecuteAsync(KvRequest.Compact(revision));
        }
        catch (KvRejectedException rejected) when (rejected.Refusal?.Reason == KvReason.Compacted)
        {
            // The leader was first.
        }
    }
}
