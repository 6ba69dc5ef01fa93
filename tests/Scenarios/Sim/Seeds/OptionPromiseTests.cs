using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>
/// A public option that sets a pace or a bound is a promise. Each names the check of the sweep that compares the
/// behaviour with its value, or a test that does.
/// </summary>
public sealed class OptionPromiseTests
{
    /// <summary>The files in the simulator.</summary>
    private static readonly Dictionary<string, string> _checks = new()
    {
        ["Replica.Raft.ElectionTimeout"] = "LeaderBeliefs",
        ["Replica.Raft.HeartbeatInterval"] = "Settling",
        ["Replica.Raft.MaxAppendBytes"] = "FlowLimits",
        ["Replica.Raft.MaxInflightAppends"] = "FlowLimits",
        ["Replica.Raft.SnapshotBytesPerSecond"] = "FlowLimits",
        ["Replica.SnapshotEveryEntries"] = "SnapshotPace",
        ["Replica.SnapshotEveryBytes"] = "SnapshotPace",
        ["Replica.TrailingEntries"] = "RoutineDuties",
        ["Replica.MaxLogBytes"] = "FlowLimits",
        ["Rpc.MaxConnections"] = "ConnectionFloods",
        ["Rpc.MaxBufferedBytes"] = "ConnectionFloods",
        ["KeyValue.MaxHistoryBytes"] = "RoutineDuties",
        ["KeyValue.KeepHistoryFor"] = "SpaceLog",
        ["KeyValue.Limits.MaxKeyBytes"] = "RequestRules",
        ["KeyValue.Limits.MaxValueBytes"] = "RequestRules",
        ["KeyValue.Limits.MaxTransactionOperations"] = "RequestRules",
        ["KeyValue.Limits.MaxTransactionBytes"] = "RequestRules",
        ["KeyValue.Limits.MaxScanItems"] = "RequestModel",
        ["KeyValue.Limits.MaxScanBytes"] = "RequestModel",
        ["KeyValue.Limits.MaxStoreBytes"] = "StoreOracle",
        ["KeyValue.Limits.MaxSessions"] = "SessionModel",
        ["Clerk.OperationTimeout"] = "Job",
        ["Clerk.MinBackoff"] = "RetryPace",
        ["Clerk.MaxBackoff"] = "RetryPace",
    };

    private static readonly Dictionary<string, string> _tests = new()
    {
        ["Replica.Raft.ElectionPriority"] = "A_server_with_low_priority_leads_only_if_no_other_can",
        ["Replica.Raft.ClockDriftBound"] = "A_lease_starts_when_the_round_is_sent_and_allows_for_drift",
        ["Replica.Raft.MaxWaitingReads"] = "A_leader_refuses_reads_beyond_its_limit",
        ["Replica.Raft.MaxInflightBytes"] = "The_window_also_limits_bytes_but_one_append_always_fits",
        ["Replica.Raft.MaxUncommittedBytes"] = "A_leader_refuses_commands_while_it_has_too_many_uncommitted_bytes",
        ["Replica.AcceptRefusedThroughEntry"] = "The_setting_also_accepts_a_command_that_the_server_has_missed",
        ["Replica.SnapshotLogPercent"] = "A_large_state_delays_the_next_snapshot",
        ["Replica.TrailingBytes"] = "The_trailing_entries_are_limited_by_number_and_bytes",
        ["Storage.SegmentBytes"] = "Each_file_of_the_log_has_the_size_of_a_segment",
        ["Storage.SnapshotChunkBytes"] = "Snapshot_chunks_respect_the_current_size_limit",
        ["Rpc.MaxBodyBytes"] = "A_result_larger_than_a_message_is_reported_as_too_large",
        ["Rpc.ConnectTimeout"] = "A_connection_attempt_that_hangs_times_out",
        ["Rpc.MinBackoff"] = "The_reconnect_backoff_doubles_up_to_its_limit",
        ["Rpc.MaxBackoff"] = "The_reconnect_backoff_doubles_up_to_its_limit",
        ["Rpc.MaxWaitingBytes"] = "Calls_share_one_dial_and_wait_within_the_limits",
        ["Rpc.MaxRequestsInFlight"] = "Requests_beyond_the_limit_are_refused_unread",
        ["Rpc.StallTimeout"] = "A_connection_without_a_hello_is_closed_only_after_StallTimeout",
        ["Rpc.IdleTimeout"] = "An_idle_client_is_closed_and_its_next_call_connects_again",
        ["KeyValue.KeepRevisions"] = "A_leader_compacts_to_its_number_of_revisions_every_five_minutes",
        ["KeyValue.CompareStatesEvery"] = "The_leader_raises_CORRUPT_for_the_member_with_another_state",
        ["KeyValue.ValueMemory"] = "A_store_can_be_larger_than_its_memory",
        ["KeyValue.Limits.SessionTimeout"] = "A_session_expires_when_it_is_idle_for_its_time_out",
        ["KeyValue.Limits.MaxPendingPerSession"] = "A_command_beyond_a_limit_is_rejected_before_it_is_proposed",
        ["Clerk.AttemptTimeout"] = "A_silent_server_costs_one_attempt_time_out",
        ["Clerk.MaxPendingPerSession"] = "A_clerk_opens_another_session_when_the_window_is_full",
        ["Clerk.TraceEvery"] = "TraceEvery_limits_only_new_traces",
    };

    [Fact]
    public void Each_public_pace_or_bound_names_a_check_or_a_test()
    {
        var server = LabCluster.OptionsOf(new Member(new NodeId(1), "n1", MemberRole.Voter));
        server = server with { KeyValue = new() { ValueMemory = new(1, () => throw new NotSupportedException()) } };
        var clerk = new ClerkOptions { ClusterId = "c", Endpoints = ["n1"] };

        // Servers and Clerks share the code of their connections.
        var amounts =
            from option in OwnOptionsTests.ValuesOf(server).Concat(OwnOptionsTests.ValuesOf(clerk, "Clerk."))
            where option.Value is int or long or double or TimeSpan or ValueMemory
            where !option.Name.StartsWith("Clerk.Rpc.", StringComparison.Ordinal)
            select option.Name;

        Assert.Equal(amounts.Order(), _checks.Keys.Concat(_tests.Keys).Order());
    }

    [Fact]
    public void Each_named_check_reads_its_option()
    {
        var files = SourcesIn("src/RaftKv.Sim").ToLookup(Path.GetFileNameWithoutExtension);

        Assert.All(_checks, check => Assert.Contains(
            $".{check.Key.Split('.')[^1]}", File.ReadAllText(files[check.Value].Single()), StringComparison.Ordinal));
    }

    [Fact]
    public void Each_named_test_exists()
    {
        var sources = string.Concat(SourcesIn("tests").Select(File.ReadAllText));

        Assert.All(_tests.Values, test => Assert.Contains($" {test}(", sources, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(4096)]
    [InlineData(16_384)]
    public void Each_file_of_the_log_has_the_size_of_a_segment(int bytes) => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1)
        {
            Configure = old => old with { Storage = new() { SegmentBytes = bytes } },
        };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();

        for (var puts = 0; puts < 30; puts++)
            await clerk.PutAsync("k", new byte[bytes / 10]);

        var files = new DataFiles(((SimStorage)rig.Host.Storage).Volume, "n1");
        Assert.InRange(files.LogNames.Length, 3, 10);
        Assert.All(files.LogNames, name => Assert.Equal(bytes, files.LengthOf(name)));
    });

    [Fact]
    public void A_leader_compacts_to_its_number_of_revisions_every_five_minutes() => Rig.Run(async rig =>
    {
        var cluster = new LabCluster(rig, 1) { Configure = old => old with { KeyValue = new() { KeepRevisions = 3 } } };
        await cluster.StartAsync();
        await using var clerk = cluster.NewClerk();
        var store = cluster.Leader.StateMachine;
        List<long> kept = [];
        store.Applied += (_, command, _) =>
        {
            if (command.Operation == KvOperation.Compact)
                kept.Add(store.Revision - command.Request.Revision);
        };

        while (rig.Now < TimeSpan.FromMinutes(17))
        {
            await clerk.PutAsync("k", "v");
            await rig.SleepAsync(TimeSpan.FromSeconds(13));
        }

        Assert.Equal([3, 3, 3], kept);
    });

    private static IEnumerable<string> SourcesIn(string folder) =>
        Directory.EnumerateFiles(Path.Combine(Repository.Root, folder), "*.cs", SearchOption.AllDirectories);
}
