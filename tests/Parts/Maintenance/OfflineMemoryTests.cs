using RaftKv.CoreRigs;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Maintenance;

/// <summary>Commands that load a whole store need no more memory than its member, and no temporary directory.</summary>
public sealed class OfflineMemoryTests
{
    [Fact]
    public void An_import_moves_early_long_values_to_the_disk_when_later_keys_need_the_memory()
    {
        var account = new MemoryAccount(1_000_000);
        var values = new ValueMemory(long.MaxValue, () => new ArrayScratchFile()) { Account = account };

        var store = Import(new KvOptions { Memory = account, ValueMemory = values });

        Assert.InRange(store.State.Memory.KeysBytes + values.Bytes, 0, account.Policy.AmpleBytes);
    }

    [Fact]
    public void A_verification_keeps_no_long_value_but_has_the_hash_and_the_users()
    {
        var whole = Import(new KvOptions());
        var options = NodeMemory.ForReading();
        var ofBackup = new KvStateMachine(options);

        KvRig.Restore(ofBackup, KvRig.Write(whole.Cut()), pieceBytes: 10_000);
        var ofEtcd = Import(options);

        Assert.Equal(0, options.ValueMemory!.Bytes);
        Assert.All([ofBackup, ofEtcd], store =>
        {
            Assert.Equal(0, store.State.Scratch!.Bytes);
            Assert.Equal((whole.StateHash, whole.HistoryBytes), (store.StateHash, store.HistoryBytes));
            Assert.Equal(Value(5000), store.Read(UserRules.Key)!.Value.ToArray());
        });
    }

    private static byte[] Value(int length) => [.. Enumerable.Repeat((byte)'v', length)];

    private static KvStateMachine Import(KvOptions options)
    {
        var store = new KvStateMachine(options);
        var loader = new KvRevisionLoader(store.State, oldestRevision: 1);
        loader.AddUnchanged(UserRules.Key, Value(5000));
        for (var write = 0; write < 40; write++)
            Put($"long {write % 30}", 10_000);
        for (var key = 0; key < 250; key++)
            Put($"short {key}", 1000);
        loader.Complete();
        return store;

        void Put(string key, int length) => loader.Add(
            new KvItem(key, Value(length)) { CreateRevision = 2, ModRevision = store.Revision + 1, Version = 1 });
    }
}
