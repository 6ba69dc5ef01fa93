using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Parts.Server;

/// <summary>The inequalities between the shares of memory on which an operator relies, for any size of heap.</summary>
public sealed class MemoryPolicyTests
{
    private const long MiB = 1 << 20;

    /// <summary>A page of a range, or a chunk of a backup.</summary>
    private const long PageBytes = MiB;

    public static TheoryData<long> Heaps => [32 * MiB, (100 * MiB) + 1, 512 * MiB, 4096 * MiB, 1_000_000 * MiB];

    [Theory]
    [MemberData(nameof(Heaps))]
    public void A_full_store_serves_deletions_even_with_its_overdraft_a_full_log_and_a_full_heap(long heap)
    {
        var policy = new MemoryPolicy(heap);
        var account = With(heap, policy.StoreBytes + policy.OverdraftBytes, policy.ShareOf(MemoryUse.Log));
        account.IsHeapFull = true;

        Assert.True(account.TryAdd(MemoryUse.Requests, MemoryAccount.SmallBytes, isSmall: true));
        Assert.True(account.TryAdd(MemoryUse.Answers, MemoryAccount.SmallBytes, isSmall: true));
    }

    /// <summary>At half of the log's share, a snapshot shortens the log.</summary>
    [Theory]
    [MemberData(nameof(Heaps))]
    public void A_full_store_can_be_listed_and_saved_at_once_while_no_snapshot_is_overdue(long heap)
    {
        var policy = new MemoryPolicy(heap);
        var account = With(heap, policy.StoreBytes + policy.OverdraftBytes, policy.ShareOf(MemoryUse.Log) / 2);

        Assert.True(account.TryAdd(MemoryUse.Answers, PageBytes, isSmall: false));
        Assert.True(account.TryAdd(MemoryUse.Answers, PageBytes, isSmall: false));
    }

    [Theory]
    [MemberData(nameof(Heaps))]
    public void Large_work_leaves_memory_for_small_work_at_every_size_of_the_store(long heap)
    {
        foreach (var percent in Enumerable.Range(0, 71))
        {
            foreach (var use in (MemoryUse[])[MemoryUse.Requests, MemoryUse.Answers, MemoryUse.Events])
            {
                var account = With(heap, heap * percent / 100, logBytes: 0);
                account.Add(use, account.FreeBytesFor(use, isSmall: false));

                Assert.True(account.TryAdd(use, MemoryAccount.SmallBytes, isSmall: true), $"{use} at {percent} %");
            }
        }
    }

    [Theory]
    [MemberData(nameof(Heaps))]
    public void The_work_that_a_full_store_admits_does_not_make_the_heap_count_as_full(long heap)
    {
        var policy = new MemoryPolicy(heap);
        var account = With(heap, policy.StoreBytes, logBytes: 0);
        account.Add(MemoryUse.Answers, account.FreeBytesForWork(isSmall: true));
        account.Add(MemoryUse.Values, account.ValueCapacityBytes);

        Assert.False(policy.IsHeapFull(account.TotalBytes, wasFull: false));
    }

    [Theory]
    [MemberData(nameof(Heaps))]
    public void A_heap_that_was_full_recovers_while_the_store_and_the_log_stay_full(long heap)
    {
        var policy = new MemoryPolicy(heap);
        var account = With(heap, policy.StoreBytes, policy.ShareOf(MemoryUse.Log));
        account.Add(MemoryUse.Values, account.ValueCapacityBytes);

        Assert.False(policy.IsHeapFull(account.TotalBytes, wasFull: true));
    }

    [Theory]
    [MemberData(nameof(Heaps))]
    public void A_node_that_restores_beside_its_old_state_holds_both_and_a_log(long heap)
    {
        var policy = new MemoryPolicy(heap);
        var bytes = (2 * policy.SmallStoreBytes) + (policy.ShareOf(MemoryUse.Log) / 2);

        Assert.False(policy.IsHeapFull(bytes, wasFull: false));
    }

    [Theory]
    [MemberData(nameof(Heaps))]
    public void Values_move_to_the_disk_before_any_work_is_refused(long heap)
    {
        var policy = new MemoryPolicy(heap);

        Assert.InRange(policy.WhileEvictingBytes, policy.ValueBytes(otherBytes: 0), policy.LargeWorkLimit(0));
    }

    [Theory]
    [MemberData(nameof(Heaps))]
    public void One_slow_reader_raises_no_alarm(long heap) =>
        Assert.InRange(new MemoryPolicy(heap).BacklogBytes, 1, new MemoryPolicy(heap).OverdraftBytes);

    [Theory]
    [MemberData(nameof(Heaps))]
    public void A_snapshot_shortens_the_log_below_the_size_at_which_the_next_one_is_due(long heap)
    {
        var (log, uncommitted, trailing) = new MemoryPolicy(heap).LogOf(groups: 7);

        Assert.InRange(uncommitted + trailing, 1, (log / 2) - 1);
    }

    [Theory]
    [MemberData(nameof(Heaps))]
    public void Two_classes_beside_a_cache_get_no_more_than_one(long heap)
    {
        var policy = new MemoryPolicy(heap);
        var alone = policy.CeilingBytes(foreignBytes: heap / 3, otherBytes: 0, otherClassBytes: 0, isClass: true);

        var second = policy.CeilingBytes(foreignBytes: heap / 3, alone / 2, otherClassBytes: alone / 2, isClass: true);

        Assert.InRange(second, (alone / 2) - 10, (alone / 2) + 10);
    }

    [Fact]
    public void A_node_without_a_limit_refuses_nothing() =>
        Assert.True(With(heap: 0, 1L << 40, 1L << 40).TryAdd(MemoryUse.Events, 1L << 40, isSmall: false));

    private static MemoryAccount With(long heap, long storeBytes, long logBytes)
    {
        var account = new MemoryAccount(heap);
        account.Add(MemoryUse.Keys, storeBytes);
        account.Add(MemoryUse.Log, logBytes);
        return account;
    }
}
