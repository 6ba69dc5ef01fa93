using RaftKv.CoreRigs;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>The behaviour of a store that has reached its quota.</summary>
public sealed class QuotaTests
{
    private const int Quota = 20_000;
    private static readonly string _large = new('x', 1_000);

    private readonly KvRig _rig = new(new KvOptions { Limits = new KvLimits { MaxStoreBytes = Quota } });
    private ulong _request;

    [Fact]
    public void A_write_beyond_the_quota_is_rejected_with_advice()
    {
        var keys = Fill();
        var before = _rig.Machine.MemoryBytes;

        var result = _rig.Apply(Put("more", _large, request: ++_request));

        Assert.Equal(KvStatus.Rejected, result.Status);
        Assert.Equal(
            $"the store is full: keys, values and sessions would take {before + 1_164} bytes of memory; the quota "
            + $"is {Quota}; delete keys, or ask `raftkv client status` whether to raise MaxStoreMegabytes or to add "
            + "memory",
            result.Detail);
        Assert.Null(_rig.Value("more"));
        Assert.InRange(keys, 10, Quota / _large.Length);
        Assert.InRange(_rig.Machine.MemoryBytes, Quota - 1_500, Quota + 1_000);
    }

    [Fact]
    public void A_full_store_still_accepts_reads_and_deletes()
    {
        Fill();

        Assert.Equal(_large, Text(_rig.Apply(Get("k1")).Value));
        Ok(KvRequest.Put("k1", Bytes("small")));
        Fill();
        Ok(KvRequest.CompareAndSwap("k2", Bytes(_large), Bytes("small")));
        Fill();
        Ok(KvRequest.Transact(new([], [KvRequest.Delete("k3"), KvRequest.Put("k4", Bytes("small"))], [])));
        Fill();
        Ok(KvRequest.Delete("k5"));
        Ok(KvRequest.Put("k6", Bytes(_large)));
    }

    [Fact]
    public void The_quota_counts_a_transaction_as_a_whole()
    {
        Fill();

        Ok(KvRequest.Transact(new([], [KvRequest.Put("new", Bytes(_large)), KvRequest.Delete("k1")], [])));
        KvRequest[] growing =
            [KvRequest.Delete("k2"), KvRequest.Put("a", Bytes(_large)), KvRequest.Put("b", Bytes(_large))];
        Assert.Equal(KvStatus.Rejected, Apply(KvRequest.Transact(new([], growing, []))).Status);
        Assert.Equal(_large, _rig.Value("k2"));
    }

    [Fact]
    public void A_retry_in_a_full_store_gets_its_first_result()
    {
        Fill();
        Ok(KvRequest.Delete("k1"));
        var put = Put("last", _large, client: 2, request: 1);
        var first = _rig.Apply(put);
        Fill();

        Assert.Equal(KvStatus.Ok, first.Status);
        Assert.Equal(first, _rig.Apply(put));
    }

    [Fact]
    public void Failed_swaps_in_a_full_store_use_bounded_memory()
    {
        Fill();
        // The requests are never acknowledged, and the session must remember the value found by each.
        KvResult result;
        var swaps = 0;
        do
        {
            result = _rig.Apply(new KvCommand(
                KvRequest.CompareAndSwap("k1", null, default), new ClientId(2), new((ulong)++swaps), new(1)));
        }
        while (result.Status == KvStatus.Ok && swaps < 1_000);

        Assert.Equal(KvStatus.Rejected, result.Status);
        Assert.InRange(_rig.Machine.MemoryBytes, Quota, Quota * 5 / 4);
        Ok(KvRequest.Delete("k1"));
    }

    [Fact]
    public void A_restored_state_has_the_same_size()
    {
        Fill();
        _rig.Apply(Append("k1", "more", request: ++_request));
        _rig.Apply(new KvCommand(
            KvRequest.CompareAndSwap("k2", null, default), new ClientId(3), new(1), new(1)));
        var restored = new KvStateMachine(new KvOptions { Store = KvStoreKind.SkipList });
        var restore = restored.BeginRestore();
        restore.Read(_rig.Snapshot);
        restore.Complete();

        Assert.Equal(_rig.Machine.MemoryBytes, restored.MemoryBytes);
    }

    /// <returns>The number of keys that were new.</returns>
    private int Fill()
    {
        for (var key = 1; ; key++)
        {
            if (_rig.Value($"k{key}") is { Length: > 5 })
                continue;
            if (_rig.Apply(Put($"k{key}", _large, request: ++_request, first: _request)).Status != KvStatus.Ok)
                return key - 1;
        }
    }

    private KvResult Apply(KvRequest request) =>
        _rig.Apply(new KvCommand(request, new ClientId(1), new(++_request), new(_request)));

    private void Ok(KvRequest request)
    {
        var result = Apply(request);
        Assert.True(result.Status == KvStatus.Ok, result.Detail);
    }
}
