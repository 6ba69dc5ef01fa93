using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Clients;
using RaftKv.Startup;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server.Entries;

/// <summary>A store and a user's state machine never take each other's directory or cluster.</summary>
public sealed class DataKindTests
{
    [Theory]
    [InlineData(Entry.StoreHost, false, 10)]
    [InlineData(Entry.StoreHost, true, 10)]
    [InlineData(Entry.StoreHost, true, 100_000)]
    [InlineData(Entry.ClassHost, true, 10)]
    public void A_state_machine_refuses_the_directory_of_a_store(Entry store, bool hasSnapshot, int bytes) =>
        Rig.Run(async rig =>
        {
            var owner = await WriteAndStopAsync(rig, store, hasSnapshot, bytes);
            var stranger = new EntryLab(rig, Entry.AsyncMachineHost, count: 1);

            var refusal = await Assert.ThrowsAsync<ForeignStorageException>(
                () => stranger.StartAsync(1, FirstStart.Refused));

            Assert.Contains("the data of a key-value store", refusal.Message, StringComparison.Ordinal);
            await RestartAndWriteAsync(owner);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_store_refuses_the_directory_of_a_state_machine(bool hasSnapshot) => Rig.Run(async rig =>
    {
        var owner = await WriteAndStopAsync(rig, Entry.MachineHost, hasSnapshot, bytes: 10);
        var stranger = new EntryLab(rig, Entry.StoreHost, count: 1);

        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => stranger.StartAsync(1, FirstStart.Refused));

        Assert.Contains(DataKind.Advice, refusal.Message, StringComparison.Ordinal);
        await RestartAndWriteAsync(owner);
    });

    [Theory]
    [InlineData(Entry.StoreHost, Entry.MachineHost, "runs a user's state machine")]
    [InlineData(Entry.MachineHost, Entry.StoreHost, "runs a key-value store")]
    public void A_server_of_the_other_kind_is_not_added(Entry cluster, Entry added, string reason) =>
        Rig.Run(async rig =>
        {
            var lab = new EntryLab(rig, cluster, count: 1);
            await lab.FoundAsync();
            await new EntryLab(rig, added).StartAsync(2, FirstStart.Joins);
            await using var clerk = lab.NewClerk();
            MemberChange[] change = [new(MemberChangeKind.AddLearner, new NodeId(2), lab.AddressOf(2))];

            var refusal = await Assert.ThrowsAnyAsync<ClerkException>(
                async () => await clerk.ChangeMembersAsync(change));

            Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
            Assert.Single(lab[1].Raft.Configuration.Members);
        });

    [Fact]
    public void A_state_machine_without_data_does_not_ask_to_join_a_store() => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, Entry.StoreHost, count: 1);
        await lab.FoundAsync();
        var options = new StoreNodeOptions(lab.OptionsOf(2, FirstStart.Refused), "second", _ => { })
        {
            MachineGroups = 1,
            Plan = MemberPlan.OfClass(new NodeId(2), new EntryLab(rig, Entry.MachineHost, count: 2).Founders.Members),
        };

        var refusal = await Assert.ThrowsAsync<MissingStorageException>(() => MachineNode<string?>.StartAsync(
            options, new((_, _) => new LoopMachine<string?>(new TextTable())),
            rig.Platform with { Disk = lab.DiskOf(2) }));

        Assert.Contains($"{lab.AddressOf(1)} runs a key-value store", refusal.Message, StringComparison.Ordinal);
    });

    [Fact]
    public void A_store_on_a_directory_without_commands_cannot_lead_the_state_machines() => Rig.Run(async rig =>
    {
        var lab = new EntryLab(rig, Entry.MachineHost);
        await lab.FoundAsync();
        await lab.StopAsync(3);
        var stranger = new EntryLab(rig, Entry.StoreHost);
        await stranger.StartAsync(3, FirstStart.Refused);

        await lab.StopAsync(2);
        await rig.SleepAsync(TimeSpan.FromSeconds(30));

        Assert.Equal(NodeId.None, stranger[3].Raft.Leader);
        var refusal = lab.Hosted[1].Node.Links.RefusalOf(new NodeId(3));
        Assert.Contains("runs a key-value store", refusal, StringComparison.Ordinal);
        stranger.Stop();
        await lab.StartAsync(3, FirstStart.Refused);
        await lab.SettleAsync();
        await lab.WriteAsync("again");
    });

    /// <summary>With a snapshot, no command is left in the log, so only the snapshot tells the kind.</summary>
    private static async Task<EntryLab> WriteAndStopAsync(Rig rig, Entry entry, bool hasSnapshot, int bytes)
    {
        var lab = new EntryLab(rig, entry, count: 1);
        if (hasSnapshot)
        {
            lab.Configure = options => options with
            {
                Replica = options.Replica with
                {
                    SnapshotEveryEntries = 1,
                    SnapshotLogPercent = 0,
                    TrailingEntries = 0,
                },
            };
        }

        await lab.FoundAsync();
        for (var write = 0; write < 3; write++)
        {
            await lab.WriteAsync(new string('x', bytes));
            await rig.SleepAsync(TimeSpan.FromSeconds(2));
        }

        var raft = lab[1].Raft;
        Assert.Equal(hasSnapshot ? raft.LastIndex : LogIndex.Zero, raft.Snapshot.Index);
        Assert.Equal(raft.Snapshot.Index, raft.Log.BaseIndex);
        lab.Stop();
        return lab;
    }

    private static async Task RestartAndWriteAsync(EntryLab lab)
    {
        await lab.StartAsync(1, FirstStart.Refused);
        await lab.SettleAsync();
        await lab.WriteAsync("again");
    }
}
