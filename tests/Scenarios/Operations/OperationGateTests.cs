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

    [Theory]
    [MemberData(nameof(Logged))]
    public void An_operation_has_a_gate_exactly_if_the_last_release_cannot_read_it(KvOperation operation)
    {
        var request = Of(operation, Present);
        var reason = WhyUnreadable(CommandOf(request));
        var needed = reason is null ? 0 : ProtocolVersions.Supported.Newest;

        Assert.True(
            request.Since == needed,
            $"The trait Since of {operation} in OperationTable.cs is {request.Since}. It must be {needed}, because the "
            + $"last release {(reason is null ? "reads it" : $"cannot read {reason}")}.");
        Assert.True(
            RecordedFormat.Of(needed) == needed,
            $"Add the format {needed} to RecordedFormat, or an older member could join a log with {operation}.");
    }

    [Fact]
    public void The_gate_opens_with_the_last_upgrade_and_closes_with_a_rollback() => Rig.Run(async rig =>
    {
        var (oldest, newest) = ProtocolVersions.Supported;
        var cluster = new LabCluster(rig, 3);
        await cluster.StartAsync();
        var follower = cluster.Follower.Replica.Raft.Id.Value;

        foreach (var protocol in (int[])[oldest, newest, oldest])
        {
            cluster.Configure = options => options with { Versions = new(oldest, protocol) };
            await cluster.StopAsync(follower);
            await cluster.StartAsync(follower);
            await rig.SleepAsync(LabCluster.ElectionTimeout);

            Assert.True(cluster.Leader.Versions.AllHave(oldest));
            Assert.Equal(protocol == newest, cluster.Leader.Versions.AllHave(newest));
        }
    });

    [Fact]
    public void The_frozen_reader_is_that_of_the_last_release() => Assert.True(
        ReleasedCommand.Protocol == ProtocolVersions.Supported.Oldest,
        "Teach ReleasedCommand the formats of the last release, and raise its Protocol.");

    [Fact]
    public void The_last_release_reads_all_options_and_parts()
    {
        var put = CommandOf(KvRequest.Put("k", "v"));
        KvCommand[] commands =
        [
            put with { Request = put.Request with { Lease = -1, Forbidden = [KvScan.Of("a")] } },
            put with { Parts = new() { Protocol = 7, HasNoSpace = true, Caller = SessionCaller.Member } },
            put with { Parts = new() { Class = new ClassStamp(1, new(1), 2, [3, 4]) { Fields = [5] } } },
            put with { Parts = new() { HidesOwnWrites = true } },
            put with { Parts = new() { Clock = 300 } },
            CommandOf(KvRequest.RenewLease(1) with { FurtherLeases = [2] }),
        ];

        Assert.All(commands, command => Assert.Null(WhyUnreadable(command)));
    }

    [Fact]
    public void The_last_release_reads_nothing_that_is_not_frozen()
    {
        var get = KvCommandCodec.Encode(CommandOf(KvRequest.Get("k")));
        var record = CommandOf(KvRequest.BeginHistory) with { Parts = new() { Protocol = 8 } };
        (string, byte[])[] commands =
        [
            ("the command version 100", [100, .. get[1..]]),
            ("the parts 0x80", [8, 0x80, 1, .. get]),
            ("the record of format 8", KvCommandCodec.Encode(record)),
            ("the operation 100", [.. get[..^3], 100, .. get[^2..]]),
            ("further fields", [.. get, 0]),
        ];

        Assert.All(commands, each => Assert.Equal(each.Item1, ReleasedCommand.WhyUnreadable(each.Item2)));
    }

    private static string? WhyUnreadable(KvCommand command) =>
        ReleasedCommand.WhyUnreadable(KvCommandCodec.Encode(command));
}
