using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Checks;
using RaftKv.Wire;
using Xunit;
using static RaftKv.Scenarios.Operations.OperationExamples;

namespace RaftKv.Scenarios.Operations;

/// <summary>No operation enters a log before all members can read it.</summary>
public sealed class OperationGateTests
{
    public static TheoryData<KvOperation> Logged => [.. All.Except([KvOperation.Watch])];

    public static TheoryData<KvOperation> Gated =>
        [.. OfPrograms.Except([KvOperation.Watch]).Where(operation => OperationTable.Of(operation).Since > 1)];

    [Theory]
    [MemberData(nameof(Logged))]
    public void An_operation_names_the_first_version_that_reads_it(KvOperation operation)
    {
        var request = Of(operation, Present);
        var since = request.Since;
        var (needed, reason) = OldestReaderOf(CommandOf(request));

        Assert.True(
            since == needed,
            $"The trait Since of {operation} in OperationTable.cs opens its upgrade gate at version {since}. It must "
            + $"be {needed}, the first version that reads {reason}.");
        Assert.True(since <= ProtocolVersions.Supported.Newest, $"Raise ProtocolVersions.Supported to {since}.");
        Assert.True(
            since < ProtocolVersions.WithParts || RecordedFormat.Of(since) == since,
            $"Add the format {since} to RecordedFormat, or an older member could join a log with {operation}.");
    }

    [Theory]
    [MemberData(nameof(Gated))]
    public void Beside_an_older_member_an_operation_waits_also_in_a_transaction(KvOperation operation) =>
        Rig.Run(async rig =>
        {
            var request = Of(operation, Present);
            var older = ProtocolVersions.Supported with { Newest = request.Since - 1 };
            var cluster = new LabCluster(rig, 3)
            {
                Configure = options => options.Replica.Raft.Id.Value == 3 ? options with { Versions = older } : options,
            };
            await cluster.StartAsync();
            var inner = KvRequest.Transact(new([], [], [request]));
            var nested = KvRequest.Transact(new([], [KvRequest.Put(Present, "1"), inner], []));

            foreach (var each in request.CanBePart ? (KvRequest[])[request, nested] : [request])
            {
                var command = CommandOf(each) with { Consistency = ReadConsistency.Log };
                var reply = await cluster.Leader.ExecuteAsync(command);
                Assert.True(reply.Status == KvStatus.Busy, $"{each} passes its upgrade gate: {reply.Status}");
            }
        });

    [Fact]
    public void Every_older_version_is_frozen() => Assert.True(
        ReleasedCommand.LastFrozen >= ProtocolVersions.Supported.Newest - 1,
        "Teach ReleasedCommand the formats of the previous protocol version, and raise its LastFrozen.");

    [Fact]
    public void An_option_or_a_part_needs_the_release_that_brought_it()
    {
        var put = CommandOf(KvRequest.Put("k", "v"));
        var renewals = KvRequest.RenewLease(1) with { FurtherLeases = [2] };
        (int, KvCommand)[] commands =
        [
            (1, put),
            (2, put with { Request = put.Request with { Lease = 1 } }),
            (4, put with { Request = put.Request with { Forbidden = [KvScan.Of("a")] } }),
            (5, put with { Request = put.Request with { Lease = -1 } }),
            (6, put with { Parts = new() { Protocol = 6, HasNoSpace = true, Caller = SessionCaller.Member } }),
            (6, put with { Parts = new() { Class = new ClassStamp(1, new(1), 2, [3, 4]) { Fields = [5] } } }),
            (7, put with { Parts = new() { Protocol = 7 } }),
            (7, put with { Parts = new() { HidesOwnWrites = true } }),
            (7, CommandOf(renewals)),
        ];

        Assert.All(commands, each => Assert.Equal(each.Item1, OldestReaderOf(each.Item2).Protocol));
    }

    [Fact]
    public void No_release_reads_what_is_not_frozen()
    {
        var get = KvCommandCodec.Encode(CommandOf(KvRequest.Get("k")));
        var record = CommandOf(KvRequest.BeginHistory) with { Parts = new() { Protocol = 8 } };
        (string, byte[])[] commands =
        [
            ("the command version 100", [100, .. get[1..]]),
            ("the parts 0x40", [8, 0x40, .. get]),
            ("the record of format 8", KvCommandCodec.Encode(record)),
            ("the operation 100", [.. get[..^3], 100, .. get[^2..]]),
            ("further fields", [.. get, 0]),
        ];

        Assert.All(commands, each => Assert.Equal(
            (ReleasedCommand.LastFrozen + 1, each.Item1), ReleasedCommand.OldestReaderOf(each.Item2)));
    }

    private static (int Protocol, string Reason) OldestReaderOf(KvCommand command) =>
        ReleasedCommand.OldestReaderOf(KvCommandCodec.Encode(command));
}
