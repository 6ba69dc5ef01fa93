using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Scenarios.KeyValue;

public sealed class FullHeapTests
{
    private const long Limit = 100 << 20;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_full_heap_stops_growth_until_a_collection_finds_room(bool isLeader) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 3)
        {
            Adapt = platform => platform with { LiveHeapBytes = new Heap().Measure },
            Configure = options => options with { KeyValue = new() { Memory = new MemoryAccount(Limit) } },
        };
        await cluster.StartAsync();
        var node = (isLeader ? cluster.Leader : cluster.Follower).Node;
        var heap = (Heap)node.Platform.LiveHeapBytes!.Target!;
        var session = (await cluster.Leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession))).Result.Session!;
        var requests = 0UL;
        var put = KvRequest.Put("k", "v");
        Assert.Equal(KvStatus.Ok, await ExecuteAsync(put));

        heap.Live = heap.Measured = Limit / 10 * 9;
        await rig.SleepAsync(TimeSpan.FromSeconds(1) + Rig.Moment);
        Assert.Equal(KvStatus.Busy, await ExecuteAsync(put));
        await rig.SleepAsync(LabCluster.ElectionTimeout * 5);

        Assert.Equal(KvStatus.Busy, await ExecuteAsync(put));
        Assert.Equal(KvStatus.Ok, await ExecuteAsync(KvRequest.Get("k")));
        Assert.Equal(KvStatus.Ok, await ExecuteAsync(KvRequest.Delete("k")));
        Assert.Equal(KvStatus.Ok, await ExecuteAsync(KvRequest.Compact(cluster.Leader.StateMachine.Revision)));
        using var call = new MemoryHold(node.Memory, MemoryUse.Requests);
        Assert.True(call.TryResize(MemoryAccount.SmallBytes));
        Assert.False(call.TryResize(MemoryAccount.SmallBytes + 1));

        heap.Live = Limit / 2;
        await rig.SleepAsync(LabCluster.ElectionTimeout * 2);
        // A follower's last report still counts: an older release sends only one in each election timeout.
        Assert.Equal(isLeader ? KvStatus.Ok : KvStatus.Busy, await ExecuteAsync(put));
        await rig.SleepAsync(LabCluster.ElectionTimeout * 5);

        Assert.Equal(KvStatus.Ok, await ExecuteAsync(put));
        Assert.Empty(cluster.Leader.StateMachine.Alarms.Raised);

        async Task<KvStatus> ExecuteAsync(KvRequest request)
        {
            var number = new RequestId(++requests);
            return (await cluster.Leader.ExecuteAsync(new KvCommand(request, session.Client, number, number))).Status;
        }
    });

    [Fact]
    public void The_full_heap_of_a_learner_stops_no_write() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 2)
        {
            Adapt = platform => platform with { LiveHeapBytes = new Heap().Measure },
            Configure = options => options with { KeyValue = new() { Memory = new MemoryAccount(Limit) } },
        };
        await cluster.StartAsync();
        var learner = cluster.Follower;
        await cluster.Leader.Replica.ChangeMembershipAsync([new(MemberChangeKind.Demote, learner.Replica.Raft.Id)]);
        var heap = (Heap)learner.Node.Platform.LiveHeapBytes!.Target!;

        heap.Live = heap.Measured = Limit / 10 * 9;
        await rig.SleepAsync(LabCluster.ElectionTimeout * 2);

        Assert.True(learner.Node.Memory.IsHeapFull);
        Assert.Equal(2, await cluster.NewClerk().PutAsync("k", "v"));
    });

    /// <summary>A heap whose figure changes only when the node asks for a collection.</summary>
    private sealed class Heap
    {
        public long Live { get; set; }

        public long Measured { get; set; }

        public long Measure(bool wantsCollection) => Measured = wantsCollection ? Live : Measured;
    }
}
