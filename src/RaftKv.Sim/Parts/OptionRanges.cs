using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>Sets options to an end of their range, which must pass, and just beyond it, which must be named.</summary>
internal static class OptionRanges
{
    private const long Mebibyte = 1 << 20;
    private const long Ms = TimeSpan.TicksPerMillisecond;

    /// <summary>The ranges beside the other defaults. Times are in ticks. Any other number must be positive.</summary>
    private static (long Least, long? Most) RangeOf(object options, string name) => name switch
    {
        "SnapshotBytesPerSecond" or "SnapshotLogPercent" or "TrailingEntries" or "TrailingBytes" or "MaxStoreBytes"
            or "MaxHistoryBytes" or "KeepHistoryFor" or "KeepRevisions" or "CompareStatesEvery" => (0, null),
        "MaxBodyBytes" => (1024, 1024 * Mebibyte),
        "MinBackoff" => (1, 500 * Ms),
        "MaxBackoff" => ((options is ClerkOptions ? 10 : 20) * Ms, 60_000 * Ms),
        "StallTimeout" => (1, 600_000 * Ms),
        "IdleTimeout" => (10_000 * Ms, null),
        "ElectionTimeout" => (150 * Ms, TimeSpan.TicksPerDay),
        "HeartbeatInterval" => (1, 150 * Ms),
        "ElectionPriority" => (0, 10),
        "SegmentBytes" => (4096, null),
        "SnapshotChunkBytes" => (64, Mebibyte),
        "MaxKeyBytes" => (1, 64 * 1024),
        "MaxValueBytes" => (0, 64 * Mebibyte),
        "MaxScanItems" => (1, 100_000),
        "MaxScanBytes" or "MaxTransactionBytes" => (1, 64 * Mebibyte),
        "MaxTransactionOperations" => (1, 10_000),
        "MaxSessions" => (1, 10_000_000),
        "SessionTimeout" => (Ms, 30 * TimeSpan.TicksPerDay),
        "MaxPendingPerSession" when options is not ClerkOptions => (1, Mebibyte),
        _ => (1, null),
    };

    /// <summary>The defaults on which a program of an earlier release may rely; null: it is free to change.</summary>
    private static long? DefaultOf(string name) => name switch
    {
        "MaxKeyBytes" or "MaxPendingPerSession" or "MaxConnections" or "MaxRequestsInFlight" => 1024,
        "MaxValueBytes" or "MaxScanBytes" or "MaxTransactionBytes" => Mebibyte,
        "MaxBodyBytes" or "SegmentBytes" or "TrailingBytes" => 16 * Mebibyte,
        "MaxHistoryBytes" or "SnapshotEveryBytes" or "MaxUncommittedBytes" => 64 * Mebibyte,
        "MaxScanItems" or "TrailingEntries" => 1000,
        "MaxSessions" or "SnapshotEveryEntries" => 10_000,
        "MaxTransactionOperations" => 128,
        "SessionTimeout" or "IdleTimeout" => 600_000 * Ms,
        "AttemptTimeout" or "ConnectTimeout" => 1000 * Ms,
        "OperationTimeout" => 30_000 * Ms,
        "MaxBackoff" => 500 * Ms,
        "MaxAppendBytes" => Mebibyte / 2,
        "MaxWaitingBytes" => 4 * Mebibyte,
        "MaxInflightBytes" => 8 * Mebibyte,
        "MaxBufferedBytes" => 256 * Mebibyte,
        "MaxInflightAppends" => 64,
        "MaxWaitingReads" => 100_000,
        "SnapshotLogPercent" => 50,
        "TraceEvery" => 1,
        _ => null,
    };

    public static void Check(SimWorld world)
    {
        var clerk = new ClerkOptions { ClusterId = "c", Endpoints = ["n1"] };
        var replica = new ReplicaOptions { Raft = new RaftOptions { Id = new NodeId(1) } };
        var server = new KvServerOptions { ClusterId = "c", Address = "n1", Replica = replica };
        Check(world, clerk, clerk.Validate);
        Check(world, server, server.Validate);
        var founders = new Configuration([new Member(new NodeId(1), "n2", MemberRole.Voter)]);
        Action[] mistakes =
        [
            (clerk with { ClusterId = "" }).Validate, (clerk with { Endpoints = [] }).Validate,
            (clerk with { Endpoints = [" "] }).Validate, (clerk with { Endpoints = ["n1", "n1"] }).Validate,
            (clerk with { Reads = new() { Servers = [] } }).Validate,
            (server with { ClusterId = " " }).Validate, (server with { Address = " " }).Validate,
            (server with { Replica = replica with { FirstStart = FirstStart.Founds(founders) } }).Validate,
            (server with { Replica = replica with { Raft = new() { Id = NodeId.None } } }).Validate,
            (replica.Raft with { ClockDriftBound = 1 }).Validate,
            (server with { KeyValue = new() { Store = (KvStoreKind)2 } }).Validate,
            (server with { Rpc = new() { MaxBodyBytes = replica.Raft.MaxAppendBytes + (2 << 20) + (64 << 10) } })
                .Validate,
            (server with { KeyValue = new() { Limits = new() { MaxScanBytes = server.Rpc.MaxBodyBytes } } }).Validate,
            new StorageIdentity("c", NodeId.None).Validate, new StorageIdentity("", new NodeId(1)).Validate,
            new ShardHostOptions { Shards = 0, Replica = replica }.Validate,
            () => _ = new KvStateMachine(new() { KeepRevisions = -1 }),
            new ShardHostOptions { Shards = 1, Replica = replica, KeyValue = new() { KeepRevisions = -1 } }.Validate,
            () => _ = new Configuration([.. founders.Members, .. founders.Members]),
            () => _ = new Configuration(MembersFrom(0, count: 2)),
            () => _ = new Configuration(MembersFrom(1, Configuration.MaxMembers + 1)),
            (server.Node with { Rpc = new() { MaxBodyBytes = server.Storage.SnapshotChunkBytes + (64 << 10) - 1 } })
                .Validate,
            (server.Node with { NodesReturn = true, Id = new NodeId(ReplicaId.Limit) }).Validate,
        ];
        if (Array.FindIndex(mistakes, mistake => RefusalOf(mistake) is null) is >= 0 and var accepted)
            world.Fail("options are checked", $"mistake {accepted} gets no refusal");
    }

    /// <summary>Tries a third of the numbers in a record of options, and in the records that it contains.</summary>
    private static void Check(SimWorld world, object options, Action validate)
    {
        var properties = options.GetType().GetProperties().Where(property => property.CanWrite);
        foreach (var option in properties.OrderBy(property => property.Name, StringComparer.Ordinal))
        {
            var usual = option.GetValue(options);
            if (usual?.GetType().GetMethod("Validate") is not null)
                Check(world, usual, validate);
            if (usual is not (int or long or TimeSpan) || world.Choose.Choose("option", 3) > 0)
                continue;
            if (DefaultOf(option.Name) is { } known && !usual.Equals(Like(usual, known)))
                world.Fail("options are checked", $"the default of {option.Name} is {usual}");
            var (least, most) = RangeOf(options, option.Name);
            foreach (var value in new[] { least - 1, least, most, most + 1 }.OfType<long>())
            {
                option.SetValue(options, Like(usual, value));
                var refusal = RefusalOf(validate);
                // A size in its range may still not fit into a message.
                var isRight = value == least || value == most
                    ? refusal?.Contains("must hold", StringComparison.Ordinal) != false
                    : refusal?.Contains(option.Name, StringComparison.Ordinal) == true;
                if (!isRight)
                    world.Fail("options are checked", $"{option.Name} = {value} gets {refusal ?? "no refusal"}");
            }

            option.SetValue(options, usual);
        }
    }

    private static IEnumerable<Member> MembersFrom(int first, int count) =>
        Enumerable.Range(first, count).Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Voter));

    private static object Like(object usual, long value) =>
        usual switch { int => (int)value, long => value, _ => new TimeSpan(value) };

    private static string? RefusalOf(Action validate)
    {
        try
        {
            validate();
            return null;
        }
        catch (ArgumentException refusal)
        {
            return refusal.Message;
        }
    }
}
