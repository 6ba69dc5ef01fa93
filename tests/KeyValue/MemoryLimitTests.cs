using RaftKv.CoreRigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>The bytes that a store without a server counts towards a memory limit.</summary>
public sealed class MemoryLimitTests
{
    private const long Limit = 2_000_000;

    private static readonly long _storeShare = new MemoryPolicy(Limit).StoreBytes;

    [Fact]
    public void A_full_store_with_a_usual_log_has_room_for_a_backup()
    {
        var account = new MemoryAccount(Limit);
        account.Add(MemoryUse.Keys, _storeShare);
        account.Add(MemoryUse.Log, account.ShareOf(MemoryUse.Log) / 2);

        Assert.True(account.TryAdd(MemoryUse.Answers, _storeShare / 10, isSmall: false));
        Assert.False(account.TryAdd(MemoryUse.Answers, _storeShare / 10, isSmall: false));
    }

    [Fact]
    public void A_block_of_history_that_is_almost_empty_gives_its_room_back()
    {
        // Only values that cannot move to the disk are copied into a block, and so end it early.
        var state = new KvState(new KvOptions());
        state.BeginHistory();
        Put("large", 100_000);
        Put("large", 100_000);
        Put("small", 0);

        Put("large", 100_000);

        Assert.InRange(state.History.ResidentBytes, 200_000, 203_000);

        void Put(KvKey key, int bytes) => state.Write(key, state.Store.Find(key), new byte[bytes], KvChange.Replace, 0);
    }

    [Fact]
    public void A_lease_keeps_no_copy_of_its_keys()
    {
        Assert.InRange(MemoryOfKeys(lease: 7) - MemoryOfKeys(lease: 0), 100 * 48, 100 * 72);

        static long MemoryOfKeys(long lease)
        {
            var state = new KvState(new KvOptions());
            state.BeginHistory();
            state.Leases.Set(7, ttlMs: 1_000, dueMs: 1_000);
            for (var number = 0; number < 100; number++)
                state.Write($"{number}".PadRight(500), null, new byte[30], KvChange.Replace, lease);
            return state.Memory.KeysBytes;
        }
    }

    [Fact]
    public void A_restore_counts_both_states_and_then_only_the_new_one()
    {
        var account = new MemoryAccount(Limit);
        var rig = new KvRig(new KvOptions(), clients: 1, Of(KvRequest.BeginHistory));
        rig.Apply(Of(Puts("k", 100, 100)));
        var machine = new KvStateMachine(new KvOptions { Memory = account });
        KvRig.RestoreParts(machine, [rig.Snapshot]);
        var keys = account.BytesOf(MemoryUse.Keys);

        var restore = machine.BeginRestore();
        restore.Read(rig.Snapshot);
        Assert.InRange(account.BytesOf(MemoryUse.Snapshots), keys, 2 * keys);
        restore.Complete();

        Assert.Equal(0, account.BytesOf(MemoryUse.Snapshots));
        Assert.Equal(keys, account.BytesOf(MemoryUse.Keys));
        Assert.InRange(keys, 100 * 270, 100 * 570);
    }

    [Fact]
    public void A_snapshot_makes_no_copy_of_a_store_that_is_deleted_and_compacted_meanwhile()
    {
        var account = new MemoryAccount(Limit);
        var rig = KvRig.WithHistory(new KvOptions { Memory = account });
        rig.Execute(Puts("k", 100, 100));
        var expected = rig.Snapshot;
        var cut = rig.Machine.Cut();

        rig.Execute(KvRequest.DeleteRange(new KvScan()));
        var later = rig.Execute(Puts("k", 10, 5));
        rig.Execute(KvRequest.Compact(later.Revision));

        Assert.Equal(0, account.BytesOf(MemoryUse.Snapshots));
        Assert.Equal(expected, KvRig.Write(cut));
    }

    [Fact]
    public void A_finished_snapshot_leaves_nothing_in_the_account_of_an_idle_store()
    {
        var account = new MemoryAccount(Limit);
        var rig = new KvRig(new KvOptions { Memory = account }, clients: 1);
        rig.Apply(Of(Puts("k", 10, 100)));
        var cut = rig.Machine.Cut();
        rig.Apply(Of(Puts("k", 10, 200), number: 2));
        Assert.NotEqual(0, account.BytesOf(MemoryUse.Snapshots));

        cut.Dispose();

        Assert.Equal(0, account.BytesOf(MemoryUse.Snapshots));
    }

    [Fact]
    public void A_closed_store_leaves_nothing_in_the_account_even_during_a_restore()
    {
        var account = new MemoryAccount(Limit);
        var values = new ValueMemory(long.MaxValue, () => throw new IOException("Unused.")) { Account = account };
        var rig = new KvRig(new KvOptions(), clients: 1, Of(KvRequest.BeginHistory));
        rig.Apply(Of(Puts("k", 10, 2_000)));
        var machine = new KvStateMachine(new KvOptions { Memory = account, ValueMemory = values });
        KvRig.RestoreParts(machine, [rig.Snapshot]);
        machine.BeginRestore().Read(rig.Snapshot);
        Assert.Equal(40_000, account.BytesOf(MemoryUse.Values));

        machine.Close();

        Assert.All(Enum.GetValues<MemoryUse>(), use => Assert.Equal(0, account.BytesOf(use)));
    }
}
