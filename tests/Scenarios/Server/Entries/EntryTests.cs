using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.Entries;

/// <summary>Each protection holds for each <see cref="Entry"/>. A new way to start a node belongs there.</summary>
public sealed class EntryTests
{
    private const int HeapBytes = 4 << 20;

    private static readonly string _longText = new('x', 32 * 1024);

    public static TheoryData<Entry> All => [.. Enum.GetValues<Entry>()];

    public static TheoryData<Entry> Stores =>
        [Entry.Serve, Entry.StoreHost, Entry.Store, Entry.StoreOnNode, Entry.StoreWithEtcdApi];

    public static TheoryData<Entry> Hosts =>
        [Entry.Serve, Entry.ClassHost, Entry.StoreHost, Entry.MachineHost, Entry.AsyncMachineHost];

    [Theory]
    [MemberData(nameof(All))]
    public void A_node_that_has_missed_a_second_founding_follows_nobody(Entry entry) => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, entry);
        await lab.FoundAsync();
        await lab.WriteAsync("alice");
        await rig.SleepAsync(TimeSpan.FromSeconds(1));
        lab.Stop();
        lab.Directory = "second";
        await lab.FoundAsync(1, 2);
        await lab.WriteAsync("bob", times: 3);

        lab.Directory = "first";
        await lab.StartAsync(3, FirstStart.Refused);
        await rig.SleepAsync(TimeSpan.FromSeconds(3));

        Assert.Equal(ReadStatus.NoLeader, (await lab[3].ReadAsync()).Status);
        var refused = (await lab.StatusAsync(3)).Refused;
        Assert.Contains(refused, server => server.Reason.Contains("another incarnation", StringComparison.Ordinal));
    });

    [Theory]
    [MemberData(nameof(Stores))]
    public void Each_leader_denies_a_client_without_a_user(Entry entry) => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, entry)
        {
            Adapt = platform => platform with
            {
                Network = new NamedPeers(platform.Network, host => host == rig.Host.Name, host => host),
            },
        };
        await lab.FoundAsync();
        await using var member = lab.NewClerk();
        var users = StoredUsers.NextValue(new ClerkUsers().ToStored(), rig.Platform.Entropy);
        await member.CompareAndSwapAsync(UserRules.Key, null, users);
        var guest = rig.World.AddNode("guest", _ => { });
        guest.Start();

        for (var id = 1; id <= 3; id++)
        {
            await member.TransferLeadershipAsync(id);
            var options = new ClerkOptions { ClusterId = SimCluster.ClusterId, Endpoints = [lab.AddressOf(id)] };
            Task? put = null;
            guest.Post(() => put = new Clerk(guest.Platform!, options).PutAsync("key", "value").AsTask());
            await rig.UntilAsync(() => put is { IsCompleted: true }, TimeSpan.FromSeconds(5));

            var denial = await Assert.ThrowsAsync<KvRejectedException>(() => put!);
            Assert.Contains("permission denied", denial.Message, StringComparison.Ordinal);
        }
    });

    [Theory]
    [MemberData(nameof(All))]
    public void A_restart_with_Founds_works(Entry entry) => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, entry);
        await lab.FoundAsync();
        lab.Stop();

        await lab.StartAsync(1, FirstStart.Founds(lab.Founders));
        await lab.StartAsync(2, FirstStart.Refused);
        await lab.SettleAsync();
        var before = lab[1].Applied;
        await lab.WriteAsync("value");
        await lab.SettleAsync();

        Assert.True(lab[1].Applied > before);
    });

    /// <summary>The third founder has its data, but lacks the last write. The two would be a majority.</summary>
    [Theory]
    [MemberData(nameof(All))]
    public void Founders_that_have_run_get_no_vote_with_new_directories(Entry entry) => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, entry);
        await lab.FoundAsync();
        await lab.WriteAsync("value");
        await rig.SleepAsync(TimeSpan.FromSeconds(2));
        lab.Stop();
        await lab.StartAsync(3, FirstStart.Refused);

        lab.Directory = "second";
        await lab.StartAsync(1, FirstStart.Founds(lab.Founders));
        await lab.StartAsync(2, FirstStart.Founds(lab.Founders));
        await rig.SleepAsync(TimeSpan.FromSeconds(5));

        Assert.All([lab[1], lab[2]], wiped => Assert.Contains("knows that it has run", wiped.Fault));
        Assert.Equal(NodeId.None, lab[3].Raft.Leader);
    });

    [Theory]
    [MemberData(nameof(All))]
    public void A_founder_that_is_late_still_joins(Entry entry) => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, entry);
        await lab.FoundAsync(1, 2);
        await lab.WriteAsync("value");
        await rig.SleepAsync(TimeSpan.FromSeconds(2));

        await lab.FoundAsync(3);

        Assert.Null(lab[3].Fault);
        await rig.UntilAsync(() => lab[3].Applied == lab[1].Applied, TimeSpan.FromSeconds(5));
    });

    [Theory]
    [MemberData(nameof(All))]
    public void The_log_and_the_history_fit_into_the_heap(Entry entry) => Rig.Run(async rig =>
    {
        var lab = await FoundAloneAsync(rig, entry, new MemoryBudget(HeapBytes), options => options);

        await lab.WriteAsync(_longText, times: HeapBytes / _longText.Length);

        Assert.InRange(lab[1].Raft.Log.PayloadBytes, 0, HeapBytes * 15 / 100);
        Assert.All(lab.Stores.Values, store => Assert.InRange(store.StateMachine.HistoryBytes, 0, HeapBytes / 8));
    });

    [Theory]
    [MemberData(nameof(All))]
    public void Explicit_limits_win(Entry entry) => Rig.Run(async rig =>
    {
        var lab = await FoundAloneAsync(rig, entry, new MemoryBudget(HeapBytes), options => options with
        {
            Replica = options.Replica with { MaxLogBytes = HeapBytes },
            KeyValue = new KvOptions { MaxHistoryBytes = HeapBytes },
        });

        await lab.WriteAsync(_longText, times: HeapBytes / 4 / _longText.Length);

        Assert.InRange(lab[1].Raft.Log.PayloadBytes, HeapBytes / 4, HeapBytes);
        Assert.All(lab.Stores.Values, store => Assert.InRange(store.StateMachine.OldestRevision, 0, 1));
    });

    [Theory]
    [MemberData(nameof(All))]
    public void Small_writes_go_on_beside_a_full_cache_and_only_a_class_measures_the_heap(Entry entry) =>
        Rig.Run(async rig =>
        {
            const long CacheBytes = HeapBytes * 9L / 10;
            var measurements = 0;
            var lab = new EntryLab(rig, entry, count: 1)
            {
                Adapt = platform => platform with
                {
                    Memory = new MemoryBudget(HeapBytes, () => CacheBytes),
                    LiveHeapBytes = _ => CacheBytes + measurements++,
                },
            };
            await lab.FoundAsync();
            await rig.SleepAsync(TimeSpan.FromSeconds(2));

            await lab.WriteAsync(new string('x', 1000), times: 200);

            Assert.InRange(lab[1].Raft.Log.PayloadBytes, 0, HeapBytes / 100);
            Assert.Equal(entry == Entry.ClassHost, measurements > 0);
        });

    [Theory]
    [MemberData(nameof(All))]
    public void The_status_names_the_fault_of_a_stopped_replica(Entry entry) => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, entry, count: 1);
        await lab.FoundAsync();

        lab[1].Fail(new IOException("the disk is gone"));

        Assert.Equal(["the replica has stopped: the disk is gone"], (await lab.StatusAsync(1)).Faults);
    });

    [Theory]
    [MemberData(nameof(Hosts))]
    public void A_leader_that_stops_hands_over_and_the_others_repair_its_damaged_log(Entry entry) =>
        Rig.Run(async rig =>
        {
            var lab = new EntryLab(rig, entry);
            await lab.FoundAsync();
            await lab.WriteAsync("the-first-value");
            await lab.WriteAsync("later", times: 5);
            var id = lab[1].Raft.Leader.Value;

            await lab.StopAsync(id);

            await rig.UntilAsync(() => lab.Replicas.Any(replica => replica.Raft.Role == Role.Leader), Rig.Moment);
            await DamageAsync(lab.DiskOf(id), "the-first-value"u8.ToArray());
            await lab.StartAsync(id, FirstStart.Refused);
            await rig.SleepAsync(TimeSpan.FromSeconds(2));
            Assert.Single(rig.Lines, line => line.Event == "Repaired");
            Assert.Equal(ReadStatus.Ready, (await lab[id].ReadAsync()).Status);
            Assert.Single(lab.Replicas.Select(replica => replica.Applied).Distinct());
        });

    [Theory]
    [InlineData(Entry.MachineHost)]
    [InlineData(Entry.AsyncMachineHost)]
    public void A_slow_state_machine_keeps_the_lead_and_a_stuck_one_hands_it_over(Entry entry) => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, entry);
        await lab.FoundAsync();
        var leader = (Replica<string?>)lab[lab[1].Raft.Leader.Value];
        leader.Applier.MayApply = _ => false;

        var stuck = leader.ProposeAsync("key=value"u8.ToArray());

        await rig.SleepAsync(TimeSpan.FromSeconds(20));
        Assert.Equal(Role.Leader, leader.Raft.Role);
        await rig.UntilAsync(() => stuck.IsCompleted, TimeSpan.FromSeconds(20));
        await rig.SleepAsync(Rig.Moment);
        await lab.WriteAsync("later");
    });

    private static async Task DamageAsync(IDisk disk, byte[] text)
    {
        using var log = await disk.OpenAsync(SegmentHeader.FileName(1));
        var bytes = new byte[log.Length];
        await log.ReadAsync(0, bytes);
        log.Write(bytes.AsSpan().IndexOf(text), new byte[1]);
        await log.FlushAsync();
    }

    private static async Task<EntryLab> FoundAloneAsync(
        Rig rig, Entry entry, MemoryBudget budget, Func<KvServerOptions, KvServerOptions> configure)
    {
        var lab = new EntryLab(rig, entry, count: 1)
        {
            Adapt = platform => platform with { Memory = budget },
            Configure = configure,
        };
        await lab.FoundAsync();
        return lab;
    }
}
