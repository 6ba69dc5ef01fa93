using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>A recovery turns the last directory of a lost cluster into a new cluster, or changes nothing.</summary>
public sealed class ClusterRecoveryTests
{
    private const string Cluster = "test";
    private const int Entries = 9;
    private static readonly StorageOptions _options = new() { SegmentBytes = 4096, SnapshotChunkBytes = 512 };
    private static readonly Member _self = new(new NodeId(1), "a:1", MemberRole.Voter);

    private static readonly Configuration _founders = new(
        [_self, new(new NodeId(2), "b:1", MemberRole.Voter), new(new NodeId(3), "c:1", MemberRole.Voter)]);

    private StorageBench _lives = new();

    [Fact]
    public void A_power_loss_during_a_cluster_recovery_loses_nothing()
    {
        var (unchanged, recovered) = (0, 0);
        for (var (operations, finished) = (1, false); !finished; operations++)
        {
            var choices = new EveryChoice();
            do
            {
                _lives = new StorageBench();
                _lives.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
                Assert.True(_lives.Run(LifeOfAMemberAsync));
                finished = _lives.Run(RecoverAsync, operations);
                _lives.Volume.LosePower(choices);

                StoredMembers? found = null;
                Assert.True(_lives.Run(async disk => found = await ReadAsync(disk)));
                var isNew = found!.Configuration.Members.Count == 1;
                Assert.Equal(isNew ? Entries + 1 : Entries, found.LastIndex.Value);
                Assert.True(isNew || !finished);
                _ = isNew ? recovered++ : unchanged++;

                // The operator tries again, and no data is missing.
                Assert.True(_lives.Run(RecoverAsync));
                Assert.True(_lives.Run(CheckAsync));
            }
            while (choices.Next());
        }

        Assert.True(unchanged > 0 && recovered > 0);
    }

    [Fact]
    public void A_node_that_was_never_a_member_has_nothing_to_recover()
    {
        Assert.True(_lives.Run(async disk => (await Persister.OpenAsync(
            disk, _options, new(Cluster, _self.Id), FirstStart.Joins)).Persister.Dispose()));
        Assert.True(_lives.Run(async disk =>
        {
            var refusal = await Assert.ThrowsAsync<IOException>(() => RecoverAsync(disk));
            Assert.Equal("node 1 was never a cluster member: there is nothing to recover.", refusal.Message);
        }));
    }

    [Fact]
    public void An_unreadable_entry_is_listed_and_stops_the_recovery_until_it_is_accepted()
    {
        _lives = new StorageBench();
        Assert.True(_lives.Run(LifeOfAMemberAsync));
        Assert.True(_lives.Run(async disk =>
        {
            var (persister, _) = await Persister.OpenAsync(disk, _options, new(Cluster, _self.Id), FirstStart.Refused);
            LogEntry[] entries =
            [
                new(new(10), new(3), EntryKind.Command, new byte[] { Indexes.Unreadable }),
                new(new(11), new(3), EntryKind.Command, new byte[1]),
            ];
            persister.Append(new(1, StorageWriteKind.Append) { Entries = entries });
            await persister.FlushAsync();
            persister.Dispose();
        }));

        Assert.True(_lives.Run(async disk =>
        {
            var found = await StoredMembers.ReadAsync(
                Cluster, _self.Id, _options, disk, new Indexes().WhyUnreadable);
            Assert.Equal([new UnreadableEntry(new(10), new(3), "no such command")], found.Unreadable);
            await Assert.ThrowsAsync<InvalidDataException>(() => RecoverAsync(disk));
        }));
        Assert.True(_lives.Run(async disk =>
        {
            using var recovery = await ClusterRecovery.OpenAsync(Cluster, _self, _options, disk, new Chance());
            recovery.AcceptRefusedThroughEntry = 10;
            await recovery.AddAsync(GroupId.First, new Indexes { RefusesOnlyByLimit = true });
            await recovery.CompleteAsync();
        }));
        Assert.True(_lives.Run(disk => CheckAsync(disk, [2, 3, 4, 5, 6, 7, 8, 9, 10, 11])));
    }

    [Fact]
    public void All_groups_of_a_node_enter_the_new_cluster_together()
    {
        var (first, second) = (GroupId.First, new GroupId(7));
        Assert.True(_lives.Run(async disk =>
        {
            using var storage = await NodeStorage.OpenAsync(disk, _options, new(Cluster, _self.Id), isNew: true);
            foreach (var group in new[] { first, second })
                await storage.OpenGroupAsync(group, FirstStart.Founds(_founders));
        }));
        Assert.True(_lives.Run(async disk =>
        {
            using var recovery = await ClusterRecovery.OpenAsync(Cluster, _self, _options, disk, new Chance());
            await recovery.AddAsync(first, new Indexes());
            var refusal = await Assert.ThrowsAsync<InvalidOperationException>(recovery.CompleteAsync);
            Assert.Equal("Recover all groups together: group 7 would stay in the old cluster.", refusal.Message);
        }));
        Assert.True(_lives.Run(async disk =>
        {
            using var recovery = await ClusterRecovery.OpenAsync(Cluster, _self, _options, disk, new Chance());
            Assert.Equal([first, second], recovery.Groups);
            foreach (var group in recovery.Groups.ToArray())
                await recovery.AddAsync(group, new Indexes());
            await recovery.CompleteAsync();
        }));

        var founding = new List<ulong>();
        foreach (var group in new[] { first, second })
        {
            Assert.True(_lives.Run(async disk =>
            {
                var found = await StoredMembers.ReadAsync(Cluster, _self.Id, _options, disk, group: group);
                Assert.Equal([_self], found.Configuration.Members);
                founding.Add(found.Configuration.Founding);
            }));
        }

        Assert.Equal(founding[0], founding[1]);
    }

    private static async Task RecoverAsync(IDisk disk)
    {
        using var recovery = await ClusterRecovery.OpenAsync(Cluster, _self, _options, disk, new Chance());
        await recovery.AddAsync(GroupId.First, new Indexes());
        await recovery.CompleteAsync();
    }

    private static Task<StoredMembers> ReadAsync(IDisk disk) =>
        StoredMembers.ReadAsync(Cluster, _self.Id, _options, disk);

    /// <summary>Creates a snapshot, followed by a log with several segments.</summary>
    private static async Task LifeOfAMemberAsync(IDisk disk)
    {
        await RaftNode.FoundAsync(Cluster, _self.Id, _founders, _options, disk);
        var founding = (await ReadAsync(disk)).Configuration;
        var (persister, _) = await Persister.OpenAsync(disk, _options, new(Cluster, _self.Id), FirstStart.Refused);
        var machine = new Indexes();
        persister.Append(new(1, StorageWriteKind.HardState) { HardState = new(new(3), _self.Id) });
        for (var index = 2; index <= Entries; index++)
        {
            var entry = new LogEntry(new(index), new(2), EntryKind.Command, new byte[900]);
            persister.Append(new(index, StorageWriteKind.Append) { Entries = new[] { entry } });
            await persister.FlushAsync();
            await persister.MaintainAsync();
            if (index <= 5)
                machine.Apply(entry.Index, entry.Data);
        }

        var snapshot = new SnapshotId(new(5), new(2));
        await persister.SaveSnapshotAsync(
            snapshot, new ReplicaCut(founding, machine.Cut()), static () => Task.CompletedTask);
        persister.Append(new(20, StorageWriteKind.Compact) { Snapshot = snapshot, CompactThrough = new(5) });
        await persister.FlushAsync();
        await persister.MaintainAsync();
        persister.Dispose();
    }

    /// <summary>Checks that the node is alone in a new cluster and has every entry.</summary>
    private static Task CheckAsync(IDisk disk) => CheckAsync(disk, [2, 3, 4, 5, 6, 7, 8, 9]);

    private static async Task CheckAsync(IDisk disk, byte[] applied)
    {
        var (persister, state) = await Persister.OpenAsync(disk, _options, new(Cluster, _self.Id), FirstStart.Refused);
        var machine = new Indexes();
        var restore = new ReplicaRestore(machine.BeginRestore());
        await persister.RestoreSnapshotAsync(state.Snapshot, restore);
        persister.Dispose();
        Assert.Empty(state.Entries);
        Assert.Equal(applied, machine.Applied);
        Assert.Equal([_self], restore.Configuration.Members);
        Assert.Equal(new NodeId(3), restore.Configuration.HighestId);
        Assert.NotEqual(0UL, restore.Configuration.Founding);
        Assert.NotEqual(FirstStart.Founds(_founders).Configuration!.Founding, restore.Configuration.Founding);
        Assert.True(state.HardState.Term >= state.Snapshot.Term && state.HardState.VotedFor == NodeId.None);
    }

    private sealed class Chance : IEntropy
    {
        public int Below(int exclusiveMax) => 0;

        public ulong NextUInt64() => 42;
    }

    /// <summary>Records the applied entries.</summary>
    private sealed class Indexes : IStateMachine<bool>
    {
        public const byte Unreadable = 0xff;

        public List<byte> Applied { get; } = [];

        public bool RefusesOnlyByLimit { get; init; }

        public string? WhyUnreadable(ReadOnlyMemory<byte> command) =>
            command.Span[0] == Unreadable ? "no such command" : null;

        public bool Apply(LogIndex index, ReadOnlyMemory<byte> command)
        {
            if (!RefusesOnlyByLimit && WhyUnreadable(command) is { } problem)
                throw new InvalidDataException(problem);
            Applied.Add((byte)index.Value);
            return true;
        }

        public bool Query(ReadOnlyMemory<byte> query) => true;

        public ISnapshotCut Cut() => SmallState.Cut(Applied.ToArray());

        public ISnapshotRestore BeginRestore() => SmallState.Restore(content =>
        {
            Applied.Clear();
            Applied.AddRange(content.Span);
        });
    }
}
