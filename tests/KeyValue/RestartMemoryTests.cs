using RaftKv.CoreRigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>Reading its snapshots takes a member no more memory than it has had in service.</summary>
public sealed class RestartMemoryTests
{
    private readonly KvRig _rig = KvRig.WithHistory(new() { Sizes = new() { FewChangedBytes = int.MaxValue } });

    private long ServedBytes => _rig.Machine.State.Memory.HeldBytes;

    [Fact]
    public void Long_values_give_way_to_the_keys_that_follow_them()
    {
        Put("a", keys: 100, valueBytes: 10_000);
        Put("b", keys: 3_300, valueBytes: 200);
        Compact();
        const int Limit = 2_200_000;

        Assert.InRange(PeakOfRestore(Limit, [_rig.Snapshot]), Limit / 2, Limit * 0.7);
    }

    [Fact]
    public void A_chain_frees_the_compacted_history_before_keys_take_its_room()
    {
        for (var round = 0; round < 200; round++)
            Put("a", keys: 100);
        var servedBytes = ServedBytes;
        var whole = _rig.Snapshot;
        Compact();
        var compaction = _rig.Changes;
        Put("b", keys: 3_000);
        Compact();

        Assert.InRange(PeakOfRestore(1, [whole, compaction, _rig.Changes]), servedBytes / 2, servedBytes * 1.15);
    }

    [Fact]
    public void A_long_chain_keeps_no_key_whose_deletion_is_compacted()
    {
        List<byte[]> chain = [_rig.Snapshot];
        for (var round = 0; round < 16; round++)
        {
            Put($"{round}/", keys: 100);
            chain.Add(_rig.Changes);
            _rig.Execute(KvRequest.DeleteRange(new KvScan { Prefix = $"{round}/" }));
            Compact();
            chain.Add(_rig.Changes);
        }

        var restarted = new KvStateMachine(new());
        KvRig.RestoreParts(restarted, chain);
        restarted.State.DropCompacted(long.MaxValue);

        Assert.Equal(0, restarted.State.Deleted.Count);
    }

    private static long PeakOfRestore(long limitBytes, byte[][] chain)
    {
        var account = new MemoryAccount(limitBytes);
        var values = new ValueMemory(long.MaxValue, () => new ArrayScratchFile()) { Account = account };
        var restore = new KvStateMachine(new() { Memory = account, ValueMemory = values }).BeginRestore();
        var peak = 0L;
        foreach (var file in chain)
        {
            if (file != chain[0])
                restore.BeginChanges();
            foreach (var chunk in file.Chunk(1_000))
            {
                restore.Read(chunk);
                peak = Math.Max(peak, account.TotalBytes);
            }
        }

        restore.Complete();
        return peak;
    }

    private void Put(string prefix, int keys, int valueBytes = 0)
    {
        for (var batch = 0; batch < keys / 50; batch++)
            Assert.Equal(KvStatus.Ok, _rig.Execute(Puts($"{prefix}{batch}/", 50, valueBytes)).Status);
    }

    private void Compact() => _rig.Execute(KvRequest.Compact(_rig.Execute(KvRequest.Put("last", "")).Revision));
}
