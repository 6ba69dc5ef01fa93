using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The work for a new version of a large class outlasts the election timeout.</summary>
public sealed class LongUpgradeTests
{
    private const string Check = "the check for version 2";

    private static readonly TimeSpan _timeout = LabCluster.ElectionTimeout;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_version_begins_after_one_check_with_the_same_leader(bool isOnlyVoter) => Run(async lab =>
    {
        var leader = await BeginCheckAsync(lab, isOnlyVoter);
        var term = leader.Replica.Raft.Term;

        for (var session = 0; session < 40; session++)
        {
            OpenSession(leader);
            await lab.Rig.SleepAsync(_timeout);
        }

        Assert.Equal([2, 2, 2], lab.Versions);
        Assert.Equal(1, lab.Logged(Check));
        Assert.Equal(term, leader.Replica.Raft.Term);
    });

    [Fact]
    public void A_transfer_that_fails_costs_no_second_check() => Run(async lab =>
    {
        var leader = await BeginCheckAsync(lab);
        await lab.Rig.SleepAsync(_timeout * 4.5);
        await lab.Cluster.StopAsync(3);
        await leader.Replica.TransferAsync(new NodeId(3));

        await lab.RestAsync();

        Assert.Equal([2, 2], lab.Versions);
        Assert.Equal(1, lab.Logged(Check));
    });

    [Fact]
    public void A_leader_that_is_still_slow_after_its_check_hands_over() => Run(async lab =>
    {
        var leader = await BeginCheckAsync(lab);
        using var hold = ApplyHold.On(leader.Replica);
        OpenSession(leader);

        await lab.Rig.SleepAsync(_timeout * 8);

        Assert.NotSame(leader, lab.Cluster.Leader);
        Assert.Equal(2, lab.Cluster.Leader.StateMachine.State.Class.Version.Number);
    });

    [Fact]
    public void A_state_that_is_too_large_for_its_new_field_keeps_its_version_and_serves() => Run(async lab =>
    {
        // With their photos, the cards take more than half of the heap.
        await lab.Client<Old.Cards>().CallAsync(c => c.Keep(500));
        var heap = new HeapWithoutGarbage { LiveBytes = 500 * New.PhotoBytes };
        lab.Heap = heap;
        var leader = await BeginCheckAsync(lab);
        SetJobTime(lab, leader, Rig.Ms(1));
        await lab.Rig.SleepAsync(_timeout * 6);
        Assert.Contains("too large", leader.Class!.Leader.Obstacle, StringComparison.Ordinal);
        Assert.Equal([1, 1, 1], lab.Versions);

        // The next check would pass, but the calls get their time first.
        Assert.Equal(10, await lab.Client<Old.Cards>().CallAsync(c => c.Keep(10)));
        heap.LiveBytes = 10 * New.PhotoBytes;
        await lab.Rig.SleepAsync(_timeout * 40);
        Assert.Equal([1, 1, 1], lab.Versions);
        await lab.Rig.SleepAsync(_timeout * 20);
        Assert.Equal([2, 2, 2], lab.Versions);
    });

    private static void Run(Func<ClassLab, Task> test) => ClassLab.Run<Old.Cards>(async lab =>
    {
        await lab.Client<Old.Cards>().CallAsync(c => c.Keep(1));
        await test(lab);
    });

    /// <summary>Deploys version 2. Each job of the leader then takes five election timeouts.</summary>
    private static async Task<KvServer> BeginCheckAsync(ClassLab lab, bool isOnlyVoter = false)
    {
        await lab.DeployAsync<New.Cards>(1, 2);
        await lab.LeadAsync(1);
        var leader = lab.Cluster.Leader;
        if (isOnlyVoter)
        {
            await leader.Replica.ChangeMembershipAsync(
                [new(MemberChangeKind.Demote, new NodeId(2)), new(MemberChangeKind.Demote, new NodeId(3))]);
            await lab.RestAsync();
        }

        SetJobTime(lab, leader, _timeout * 5);
        await lab.Cluster.StopAsync(3);
        await lab.Cluster.StartAsync(3);
        await lab.Rig.UntilAsync(() => leader.Class!.IsWorkerBusy, _timeout * 5);
        return leader;
    }

    private static void SetJobTime(ClassLab lab, KvServer server, TimeSpan time) =>
        lab.ReplaceWorker(server, job => ClassLab.AfterAsync(lab.Rig, time, job));

    private static void OpenSession(KvServer server) =>
        _ = server.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession)).AsTask();

    /// <summary>A heap of 8 MiB, in which all that a walk through the state allocates lives until its end.</summary>
    private sealed class HeapWithoutGarbage : Heap
    {
        private (HeapGuard? Guard, long AllocatedBefore) _walk;

        public long LiveBytes { get; set; }

        public override long LimitBytes => 8 << 20;

        public override long UsedBytes
        {
            get
            {
                var allocated = GC.GetAllocatedBytesForCurrentThread();
                if (HeapGuard.Current is null || HeapGuard.Current != _walk.Guard)
                    _walk = (HeapGuard.Current, allocated);
                return LiveBytes + allocated - _walk.AllocatedBefore;
            }
        }

        public override void Collect()
        {
        }
    }

    private static class Old
    {
        [ClassVersion(1)]
        public sealed class Cards
        {
            private Card[] _cards = [];

            public int Keep(int count)
            {
                _cards = [.. Enumerable.Range(0, count).Select(number => new Card { Number = number })];
                return _cards.Length;
            }
        }

        private sealed class Card
        {
            public int Number { get; set; }
        }
    }

    private static class New
    {
        public const int PhotoBytes = 10_000;

        [ClassVersion(2)]
        public sealed class Cards
        {
            private Card[] _cards = [];

            public int Keep(int count)
            {
                _cards = [.. Enumerable.Range(0, count).Select(number => new Card { Number = number })];
                return _cards.Length;
            }
        }

        private sealed class Card
        {
            public int Number { get; set; }

            public byte[] Photo { get; set; } = new byte[PhotoBytes];
        }
    }
}
