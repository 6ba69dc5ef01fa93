using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.CoreRigs;
using Xunit;

namespace RaftKv.KeyValue.Tests;

/// <summary>
/// Takes a store exactly to the limits that the oracle leaves open. Members of different releases must agree on them,
/// so these numbers are part of the format of the log.
/// </summary>
public sealed class ExactLimitTests
{
    /// <summary>What each key of a result counts beside its bytes, under etcd's rules.</summary>
    private const int ItemBytes = 80;

    private static readonly KvScan _all = new() { From = "0" };
    private static readonly KvRequest _takeAll = KvRequest.DeleteRange(_all) with { ReturnPrevious = true };

    public enum Reading { Deletion, GetAndDeletion, GetAndScan, GetAndPrevious }

    [Property]
    public void A_request_may_read_exactly_its_limit(Reading reading, byte first, byte second, bool hasEtcdRules)
    {
        int[] values = [2 + first, 2 + second];
        var store = Fill(Sizes.Default, values);
        var rangeBytes = values.Sum(bytes => 1 + bytes + (hasEtcdRules ? ItemBytes : 0));
        var get = KvRequest.Get("0");
        var (request, readBytes) = reading switch
        {
            Reading.Deletion => (_takeAll, rangeBytes),
            Reading.GetAndDeletion => (Both(get, _takeAll), values[0] + rangeBytes),
            Reading.GetAndScan => (Both(get, KvRequest.Scan(_all)), values[0] + rangeBytes),
            _ => (Both(get, KvRequest.Delete("1") with { ReturnPrevious = true }), values.Sum()),
        };

        store.Limits = new KvLimits { MaxTransactionBytes = readBytes - 1, HasEtcdRules = hasEtcdRules };
        var refusal = new KvRefusal(KvReason.ReadsTooMuch, (ulong)readBytes, (ulong)readBytes - 1);
        Assert.Equal(refusal, store.Execute(request).Refusal);

        store.Limits = store.Limits with { MaxTransactionBytes = readBytes };
        Assert.Null(store.Execute(request).Refusal);
    }

    [Fact]
    public void A_transaction_may_always_read_one_value()
    {
        var store = Fill(Sizes.Default, 99);
        store.Limits = new KvLimits { MaxTransactionBytes = 1 };

        Assert.Null(store.Execute(KvRequest.Transact(new([], [KvRequest.Get("0")], []))).Refusal);
    }

    [Theory]
    [InlineData(1, 1, 0)]
    [InlineData(79, 1, 0)]
    [InlineData(80, 2, 0)]
    [InlineData(300, 3, 0)]
    [InlineData(301, 3, 1)]
    [InlineData(460, 3, 3)]
    public void The_ranges_of_an_etcd_transaction_share_the_room_of_its_result(int room, int first, int second)
    {
        var store = Fill(new Sizes { ResultBytes = room }, 19, 19, 19);
        store.Limits = KvLimits.Default.ForEtcd(hasEtcdRules: true);

        var results = store.Execute(Both(KvRequest.Scan(_all), _takeAll)).Results!;

        Assert.Equal([first, second], results.Select(result => result.Page!.Items.Count));
        Assert.Equal([first < 3, second < 3], results.Select(result => result.Page!.Next is not null));
    }

    [Theory]
    [InlineData(-1, KvReason.StoreFull)]
    [InlineData(0, null)]
    public void Values_that_swaps_have_found_may_take_another_eighth_of_the_quota(int spare, KvReason? refusal)
    {
        var store = Fill(Sizes.Default, 99);
        store.Execute(KvRequest.KeepAlive);
        store.Limits = new KvLimits { MaxStoreBytes = (long)Math.Ceiling(store.Machine.MemoryBytes / 1.125) + spare };

        Assert.Equal(refusal, store.Execute(KvRequest.CompareAndSwap("0", null, new byte[1])).Refusal?.Reason);
    }

    [Theory]
    [InlineData(2, false, KvReason.TooManyKeys)]
    [InlineData(3, false, null)]
    [InlineData(2, true, null)]
    public void A_Clerk_may_compare_as_many_keys_as_it_may_delete(int most, bool isOfEtcd, KvReason? refusal)
    {
        var store = Fill(new Sizes { DeletedKeys = most }, 1, 1, 1);
        store.Limits = isOfEtcd ? KvLimits.Default.ForEtcd(hasEtcdRules: true) : KvLimits.Default;
        var compare = KvCompare.Of("", KvTarget.Version, KvRelation.Equal, 1) with { Range = _all };

        var result = store.Execute(KvRequest.Transact(new([compare], [], [KvRequest.Delete("k")])));

        Assert.Equal(refusal, result.Refusal?.Reason);
        Assert.Equal((refusal is null, store.Machine.Revision), (result.Succeeded, result.Revision));
    }

    [Fact]
    public void Each_use_of_a_lease_is_refused_exactly_if_the_lease_has_a_forbidden_key()
    {
        var store = KvRig.WithHistory();
        var put = KvRequest.Put("1", "v") with { Lease = 1 };
        store.Execute(KvRequest.GrantLease(TimeSpan.FromMilliseconds(100), put.Lease));
        store.Execute(put);
        KvScan[] others = [new() { To = "1" }, new() { From = "1\0" }];
        KvRequest[] uses = [put, Both(KvRequest.Get("k"), put), KvRequest.RenewLease(1), KvRequest.RevokeLease(1)];

        foreach (var use in uses)
        {
            var denied = store.Execute(use with { Forbidden = [others[0], KvScan.Of("1")] });
            Assert.Equal(KvReason.PermissionDenied, denied.Refusal?.Reason);
            Assert.Null(store.Execute(use with { Forbidden = others }).Refusal);
        }
    }

    [Fact]
    public void An_alarm_changes_the_hash_and_spares_renewals_and_internal_keys()
    {
        var store = KvRig.WithHistory();
        foreach (var kind in Enum.GetValues<KvAlarmKind>())
        {
            var hash = store.Machine.StateHash;

            store.Apply(KvCommands.Of(new KvAlarm(kind, 1).ToRequest(isRaised: true), client: 0));

            Assert.NotEqual(hash, store.Machine.StateHash);
            Assert.Null(store.Execute(KvRequest.RenewLease(1)).Refusal);
            Assert.Null(store.Execute(KvRequest.Put("\0raftkv/k", "v")).Refusal);
        }
    }

    [Fact]
    public void A_snapshot_keeps_the_result_of_a_wide_transaction_of_the_greatest_depth()
    {
        var store = Fill(Sizes.Default, 2, 19);
        var deep = Both(KvRequest.Scan(_all), KvRequest.Put("k", "v"));
        for (var depth = 2; depth < KvTransaction.MaxDepth; depth++)
            deep = Both(KvRequest.Get("0"), deep);
        var reads = Enumerable.Repeat(KvRequest.Scan(_all), 2 * KvTransaction.MaxDepth);

        Assert.Null(store.Execute(KvRequest.Transact(new([], [.. reads, deep], []))).Refusal);

        var restored = new KvStateMachine(new KvOptions());
        KvRig.RestoreParts(restored, [store.Snapshot]);
        Assert.Equal(store.Machine.StateHash, restored.StateHash);
    }

    private static KvRequest Both(KvRequest first, KvRequest second) =>
        KvRequest.Transact(new([], [first, second], []));

    /// <summary>Makes a store with the keys 0, 1 and so on.</summary>
    private static KvRig Fill(Sizes sizes, params int[] valueBytes)
    {
        var store = KvRig.WithHistory(new KvOptions { Sizes = sizes });
        foreach (var (key, bytes) in valueBytes.Index())
            store.Execute(KvRequest.Put($"{key}", new byte[bytes]));
        return store;
    }
}
