using RaftKv.Consensus;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Server;

/// <summary>Decides when a snapshot is due, and how many entries stay in the log.</summary>
public sealed class CompactionPolicyTests
{
    private readonly ReplicaOptions _options = new()
    {
        Raft = new RaftOptions { Id = new NodeId(1) },
        SnapshotEveryEntries = 100,
        SnapshotEveryBytes = 10_000,
        TrailingEntries = 10,
        TrailingBytes = 300,
    };

    [Fact]
    public void A_snapshot_is_due_after_a_fixed_number_of_entries()
    {
        var policy = new CompactionPolicy(_options);
        Assert.Equal([100, 200], Due(policy, bytes: 0, through: 250));
    }

    [Fact]
    public void A_snapshot_is_due_earlier_if_the_entries_are_large()
    {
        var policy = new CompactionPolicy(_options);
        Assert.Equal([10, 20, 30], Due(policy, bytes: 936, through: 35));
    }

    [Fact]
    public void A_large_state_delays_the_next_snapshot()
    {
        var policy = new CompactionPolicy(_options);
        Assert.Equal([61, 122, 183], Due(policy, bytes: 936, through: 200, stateBytes: 122_000));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(30)]
    public void A_state_that_grows_faster_than_its_log_gets_snapshots(int stateBytesForLogByte)
    {
        var policy = new CompactionPolicy(_options);

        var due = Due(policy, bytes: 936, through: 1_000, index => index * 1_000 * stateBytesForLogByte);

        Assert.InRange(due.Count, 2, 10);
        Assert.InRange(due[0], 1, 15);
    }

    [Fact]
    public void Changes_are_saved_whenever_the_state_has_grown_by_the_bytes_of_the_option()
    {
        var policy = new CompactionPolicy(_options);

        var due = Enumerable.Range(1, 20)
            .Where(index => policy.Applied(Entry(index, 936), stateBytes: index * 2_500, canCutChanges: true));

        Assert.Equal([5, 10, 15, 20], due);
    }

    [Fact]
    public void A_log_that_has_half_of_its_memory_needs_a_snapshot_whatever_the_state()
    {
        var policy = new CompactionPolicy(_options with { MaxLogBytes = 40_000 });
        // It stays due until one is begun.
        Assert.Equal([20, 21, 22], Due(policy, bytes: 936, through: 22, stateBytes: 1_000_000));
    }

    [Theory]
    [InlineData(false, 0, 10)]
    [InlineData(true, 0, 5)]
    [InlineData(true, 16_000, 8)]
    public void Short_memory_shortens_the_log_as_far_as_the_state_allows(bool isShort, long stateBytes, int first)
    {
        var policy = new CompactionPolicy(_options with { MaxLogBytes = 40_000 });

        var due = Enumerable.Range(1, 20)
            .First(index => policy.Applied(Entry(index, 936), stateBytes, isMemoryShort: isShort));

        Assert.Equal(first, due);
    }

    [Fact]
    public void All_replicas_take_their_snapshots_at_the_same_entries()
    {
        static long GrowingState(long index) => 500 * index;
        var all = Due(new CompactionPolicy(_options), bytes: 500, through: 100_000, GrowingState);
        Assert.InRange(all.Count, 5, 100);

        var late = new CompactionPolicy(_options);
        Assert.Equal(all[3..], Due(late, bytes: 500, through: 100_000, GrowingState, from: all[2] + 1));
    }

    [Theory]
    [InlineData(10, 40)] // ten entries
    [InlineData(100, 47)] // three, of 300 bytes
    [InlineData(301, 50)] // none
    public void The_trailing_entries_are_limited_by_number_and_bytes(int bytes, long through)
    {
        var log = new RaftLog(SnapshotId.None);
        for (var index = 1; index <= 60; index++)
            log.Append(Entry(index, bytes));
        Assert.Equal(new LogIndex(through), new CompactionPolicy(_options).LastEntryToDrop(new LogIndex(50), log));
    }

    [Theory]
    [InlineData(45, 40)]
    [InlineData(30, 30)]
    [InlineData(5, 20)] // 30 entries of 10 bytes
    public void Entries_after_a_snapshot_in_transfer_are_kept_up_to_the_limit_of_bytes(long sending, long through)
    {
        var log = new RaftLog(SnapshotId.None);
        for (var index = 1; index <= 60; index++)
            log.Append(Entry(index, 10));
        var last = new CompactionPolicy(_options).LastEntryToDrop(new LogIndex(50), log, new LogIndex(sending));
        Assert.Equal(new LogIndex(through), last);
    }

    private static List<long> Due(CompactionPolicy policy, int bytes, long through, long stateBytes = 0) =>
        Due(policy, bytes, through, _ => stateBytes);

    private static List<long> Due(
        CompactionPolicy policy, int bytes, long through, Func<long, long> stateBytes, long from = 1)
    {
        var due = new List<long>();
        for (var index = from; index <= through; index++)
        {
            if (policy.Applied(Entry(index, bytes), stateBytes(index)))
                due.Add(index);
        }

        return due;
    }

    private static LogEntry Entry(long index, int bytes) =>
        new(new LogIndex(index), new Term(1), EntryKind.Command, new byte[bytes]);
}
