using System.Reflection;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Server;

/// <summary>Sets an option to an end of its range, which must work, and just beyond it, which must be named.</summary>
public sealed class OptionRangeTests
{
    private const long Mebibyte = 1 << 20;

    /// <summary>The ranges beside the other defaults. Times are in ticks. Any other number must be positive.</summary>
    private static readonly Dictionary<string, (long Least, long? Most)> _ranges = new()
    {
        ["RpcOptions.MaxBodyBytes"] = (1024, 1024 * Mebibyte),
        ["RpcOptions.MinBackoff"] = (1, Ms(500)),
        ["RpcOptions.MaxBackoff"] = (Ms(20), Ms(60_000)),
        ["RpcOptions.StallTimeout"] = (1, Ms(600_000)),
        ["RpcOptions.IdleTimeout"] = (Ms(10_000), null),
        ["ClerkOptions.MaxBackoff"] = (Ms(10), Ms(60_000)),
        ["RaftOptions.ElectionTimeout"] = (Ms(150), TimeSpan.TicksPerDay),
        ["RaftOptions.HeartbeatInterval"] = (1, Ms(150)),
        ["RaftOptions.ElectionPriority"] = (0, 10),
        ["RaftOptions.SnapshotBytesPerSecond"] = (0, null),
        ["ReplicaOptions.AcceptRefusedThroughEntry"] = (0, null),
        ["ReplicaOptions.SnapshotLogPercent"] = (0, null),
        ["ReplicaOptions.TrailingEntries"] = (0, null),
        ["ReplicaOptions.TrailingBytes"] = (0, null),
        ["StorageOptions.SegmentBytes"] = (4096, null),
        ["StorageOptions.SnapshotChunkBytes"] = (64, Mebibyte),
        ["KvOptions.MaxHistoryBytes"] = (0, null),
        ["KvOptions.KeepHistoryFor"] = (0, null),
        ["KvOptions.KeepRevisions"] = (0, null),
        ["KvOptions.CompareStatesEvery"] = (0, null),
        ["KvLimits.MaxKeyBytes"] = (1, 64 * 1024),
        ["KvLimits.MaxValueBytes"] = (0, 64 * Mebibyte),
        ["KvLimits.MaxScanItems"] = (1, 100_000),
        ["KvLimits.MaxScanBytes"] = (1, 64 * Mebibyte),
        ["KvLimits.MaxTransactionOperations"] = (1, 10_000),
        ["KvLimits.MaxTransactionBytes"] = (1, 64 * Mebibyte),
        ["KvLimits.MaxStoreBytes"] = (0, null),
        ["KvLimits.MaxSessions"] = (1, 10_000_000),
        ["KvLimits.SessionTimeout"] = (Ms(1), 30 * TimeSpan.TicksPerDay),
        ["KvLimits.MaxPendingPerSession"] = (1, Mebibyte),
    };

    [Fact]
    public void Each_option_takes_the_ends_of_its_range_and_nothing_beyond()
    {
        var raft = new RaftOptions { Id = new NodeId(1) };
        var clerk = new ClerkOptions { ClusterId = "test", Endpoints = ["n1"] };
        var node = new RaftNodeOptions { ClusterId = "test", Id = raft.Id, Address = "n1" };
        AssertRanges(new RpcOptions(), rpc => (clerk with { Rpc = rpc }).Validate());
        AssertRanges(clerk, options => options.Validate());
        AssertRanges(raft, options => new ReplicaOptions { Raft = options }.Validate());
        AssertRanges(new ReplicaOptions { Raft = raft }, options => options.Validate());
        AssertRanges(new StorageOptions(), storage => (node with { Storage = storage }).Validate());
        AssertRanges(new KvOptions(), options => options.Validate());
        AssertRanges(new KvLimits(), limits => new KvOptions { Limits = limits }.Validate());
    }

    private static long Ms(long milliseconds) => milliseconds * TimeSpan.TicksPerMillisecond;

    private static void AssertRanges<T>(T options, Action<T> validate)
    {
        foreach (var option in typeof(T).GetProperties().Where(each => each.CanWrite && Number(each, 0) is not null))
        {
            var (least, most) = _ranges.GetValueOrDefault($"{typeof(T).Name}.{option.Name}", (1, null));
            var usual = option.GetValue(options);
            foreach (var value in new[] { least, most }.OfType<long>())
            {
                option.SetValue(options, Number(option, value));
                validate(options);
            }

            foreach (var value in new[] { least - 1, most + 1 }.OfType<long>())
            {
                option.SetValue(options, Number(option, value));
                var refusal = Assert.ThrowsAny<ArgumentException>(() => validate(options));
                Assert.Contains(option.Name, refusal.Message, StringComparison.Ordinal);
            }

            option.SetValue(options, usual);
        }
    }

    private static object? Number(PropertyInfo option, long value) =>
        option.PropertyType == typeof(TimeSpan) ? new TimeSpan(value)
        : option.PropertyType == typeof(int) ? (int)value
        : option.PropertyType == typeof(long) ? (object)value
        : null;
}
