using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A follower that has the first snapshot of its leader's chain gets only the changes since then.</summary>
public sealed class ReceivedChangesScenarios
{
    private const int ValueBytes = 1000;
    private const int StoreBytes = Keys * ValueBytes;

    [Fact]
    public void They_leave_room_for_the_next_snapshot_although_its_own_chain_is_long() => Run(lab =>
    {
        (lab.SegmentBytes, lab.SnapshotEveryEntries) = (4096, 10);
        var nodes = lab.Found(3);
        Array.ForEach(nodes, UseChains);
        Serve(nodes);
        lab.Sleep(2_000);
        lab.PutAll(nodes, new string('v', ValueBytes));
        var leader = nodes.Single(node => ReplicaOf(node).Raft.Role == Role.Leader);
        var follower = nodes.First(node => node != leader);
        follower.Post(server => server.Replica.Snapshots.TakeOptionalAsync());
        Overwrite(keys: 25);
        follower.Post(server =>
        {
            server.Replica.Snapshots.TakeNow();
            return Task.CompletedTask;
        });
        leader.Post(server => server.Replica.Snapshots.TakeOptionalAsync());
        lab.Sleep(1_000);
        Assert.InRange(ReplicaOf(follower).Disk.Share.ChainBytes, 1.5 * StoreBytes, 3 * StoreBytes);
        follower.Stop();
        follower.Size.FixedBytes = follower.Disk.Volume.UsedBytes + (StoreBytes * 16 / 10);
        Overwrite(keys: 28);

        follower.Serve();
        lab.Await("the catch-up", () => ReplicaOf(follower).Applied == ReplicaOf(leader).Applied);
        lab.Sleep(2_000);

        Assert.True(follower.Server!.Node.Files.Account.Balance.FitsNextSnapshots);
        Assert.Empty(follower.Server.Node.Health.Faults);

        void Overwrite(int keys)
        {
            lab.Ask([leader], async clerk =>
            {
                for (var key = 0; key < keys; key++)
                    await clerk.PutAsync($"key{key}", new string('w', ValueBytes));
            });
            lab.Sleep(1_000);
        }
    });

    private static Replica<KvResult> ReplicaOf(Machine node) => node.Server!.Replica;

    private static void UseChains(Machine node) => node.Configure = options => options with
    {
        Server = options.Server with
        {
            Storage = options.Server.Storage with { SnapshotChunkBytes = 1024 },
            Replica = options.Server.Replica with { TrailingEntries = 0 },
            KeyValue = options.Server.KeyValue with { MaxHistoryBytes = 4_000 },
        },
    };
}
