using RaftKv.Consensus;
using RaftKv.CoreRigs;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>Commands that delete or read more than one turn of the loop, or one result, has room for.</summary>
public sealed class LongCommandTests
{
    private static readonly KvLimits _etcd = KvLimits.Default.ForEtcd(hasEtcdRules: true);

    private readonly KvStateMachine _whole = new(new KvOptions());
    private readonly KvStateMachine _sliced = new(new KvOptions { Sizes = new() { SliceWork = 20 } });
    private readonly ClientId _client;
    private ulong _applied;
    private long _timeMs;
    private int _pauses;

    public LongCommandTests()
    {
        _client = new ClientId(1);
        Apply(KvRequest.BeginHistory);
        _client = Apply(KvRequest.OpenSession).Session!.Client;
    }

    [Fact]
    public void The_size_of_a_slice_changes_no_result_and_no_state()
    {
        var random = new Random(1);
        var refused = 0;
        for (var round = 0; round < 300; round++)
        {
            var lease = Apply(KvRequest.GrantLease(TimeSpan.FromMilliseconds(random.Next(1, 50)))).Leases![0].Id;
            for (var i = 0; i < 12; i++)
                Apply(KvRequest.Put(Key(), new byte[i]) with { Lease = random.Next(2) * lease });
            _timeMs += 10;
            var request = random.Next(5) switch
            {
                0 => KvRequest.RevokeLease(lease),
                1 => KvRequest.ExpireLeases,
                _ => Part(depth: 0),
            };
            refused += Apply(request, random.Next(2) == 0 ? _etcd : null).Status == KvStatus.Rejected ? 1 : 0;
        }

        Assert.InRange(_pauses, 200, int.MaxValue);
        Assert.InRange(refused, 10, 200);

        KvKey Key() => $"{random.Next(10, 50)}";

        KvRequest Part(int depth) => random.Next(depth == 0 ? 3 : 0, depth < 3 ? 8 : 4) switch
        {
            0 => KvRequest.Put(Key(), default),
            1 => KvRequest.Put(Key(), default) with { KeepValue = true },
            2 => KvRequest.Scan(new KvScan { From = Key() }),
            3 or 4 => KvRequest.DeleteRange(new KvScan { From = Key(), To = Key() }) with { ReturnPrevious = true },
            _ => KvRequest.Transact(new KvTransaction(
                [new KvCompare(Key(), null)],
                [Part(depth + 1), Part(depth + 1), Part(depth + 1)],
                [Part(depth + 1), Part(depth + 1)])),
        };
    }

    [Fact]
    public void Each_read_of_a_transaction_shows_the_writes_before_it_whatever_happens_later()
    {
        foreach (var key in (string[])["a", "b", "c"])
            Apply(KvRequest.Put(key, new byte[100_000]));
        var all = KvRequest.Scan(new KvScan());
        var past = KvRequest.Scan(new KvScan { Revision = _sliced.Revision });
        var delete = KvRequest.DeleteRange(new KvScan { From = "b" }) with { ReturnPrevious = true };
        var put = KvRequest.Put("a", default) with { ReturnPrevious = true };
        var transaction = new KvTransaction([], [all, KvRequest.Put("d", default), all, delete, all, past, put], []);

        using var views = new KvViews(_sliced);
        var remembered = Apply(KvRequest.Transact(transaction) with { Views = views }, _etcd);
        Apply(KvRequest.DeleteRange(new KvScan()));
        Apply(KvRequest.Compact(_sliced.Revision));

        Assert.Single(remembered.Results!.SelectMany(part => part.Page?.Items ?? []));
        Assert.Equal(
            ["abc", "", "abcd", "bcd", "a", "abc", "a"],
            views.Result!.Value.Results!.Select(part => string.Concat(
                from item in (part.Page?.Items ?? []).Concat(part.Page?.Rest?.Read(10) ?? [])
                where item.Value.Length == (item.Key == "d" ? 0 : 100_000)
                select $"{item.Key}")));
    }

    [Fact]
    public void A_key_that_joins_a_lease_after_the_check_of_permissions_refuses_the_write()
    {
        KvScan[] forbidden = [new() { To = "own" }, new() { From = "owo" }];
        var lease = Apply(KvRequest.GrantLease(TimeSpan.FromHours(1))).Leases![0].Id;
        var put = KvRequest.Put("own", default) with { Lease = lease };
        Assert.Equal(KvStatus.Ok, Apply(put with { Forbidden = forbidden }).Status);

        Apply(KvRequest.Put("payroll", default) with { Lease = lease });

        KvRequest[] writes = [put, KvRequest.Transact(new KvTransaction([], [put], [])), KvRequest.RevokeLease(lease)];
        Assert.All(writes, write =>
            Assert.Equal(KvReason.PermissionDenied, Apply(write with { Forbidden = forbidden }).Refusal?.Reason));
        Assert.Equal(2, _sliced.KeyCount);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_watch_reads_a_large_revision_in_slices(bool snapshotsReplaceTheState)
    {
        for (var i = 0; i < 7; i++)
            Apply(KvRequest.Put($"{i}", default));
        var revision = Apply(KvRequest.DeleteRange(new KvScan())).Revision;
        Apply(KvRequest.Put("later", default));

        using var reader = new KvEventReader(_sliced, new KvScan(), revision, KvPrevious.BeforeChange);
        var changes = new List<KvEvent>();
        while (reader.Next == revision)
        {
            var before = changes.Count;
            using (_sliced.Turns.Watches.BeginSlice())
                reader.Read(changes, long.MaxValue);
            Assert.InRange(changes.Count - before, 0, 3);
            if (snapshotsReplaceTheState && changes.Count > before)
                KvRig.RestoreParts(_sliced, [KvRig.Write(_whole.Cut())]);
        }

        Assert.Equal("0123456", string.Concat(changes.Select(change => change.Key)));
    }

    [Fact]
    public void A_long_read_keeps_its_revision_through_writes_and_compactions()
    {
        var random = new Random(1);
        var slices = 0;
        for (var round = 0; round < 200; round++)
        {
            for (var i = 0; i < 10; i++)
                Apply(KvRequest.Put(Key(), new byte[i]));
            var past = random.NextInt64(_whole.OldestRevision, _whole.Revision + 1);
            var unchanged = KvCompare.Of("", KvTarget.ModRevision, KvRelation.Less, _whole.Revision + 1);
            KvScan[] ranges = [Range(), Range() with { Revision = past }, Range() with { CountOnly = true }];
            KvRequest[] parts = [.. ranges.Select(KvRequest.Scan), KvRequest.Get(Key())];
            var read = KvRequest.Transact(new KvTransaction([unchanged with { Range = new KvScan() }], parts, []));
            var expected = _whole.Query(read);

            KvResult result;
            KvExecution? paused;
            using (_sliced.Turns.Reads.BeginSlice())
                result = _sliced.BeginQuery(read, out paused);
            for (; paused is { IsPaused: true }; slices++)
            {
                Apply(random.Next(2) == 0 ? KvRequest.Delete(Key()) : KvRequest.Append(Key(), "x"));
                Apply(KvRequest.Compact(_whole.Revision));
                using (_sliced.Turns.LongReads.BeginSlice())
                    result = paused.Resume();
            }

            paused?.Slices.Release();
            Assert.True(expected.Succeeded);
            Assert.Equal(KvResultCodec.Encode(expected), KvResultCodec.Encode(result));
        }

        Assert.InRange(slices, 600, int.MaxValue);
        Assert.Empty(_sliced.State.Pins);

        KvKey Key() => $"{random.Next(10, 50)}";

        KvScan Range() => new() { From = Key(), Limit = random.Next(10) };
    }

    /// <summary>Applies a request to both stores, and checks that they agree.</summary>
    private KvResult Apply(KvRequest request, KvLimits? limits = null)
    {
        var (index, number) = (new LogIndex((long)++_applied), new RequestId(_applied));
        var command = new KvCommand(request, _client, number, number)
        {
            Limits = limits ?? KvLimits.Default,
            TimeMs = _timeMs,
        };
        request.Views?.Await(command);
        var bytes = KvCommandCodec.Encode(command);
        KvResult result;
        while (!((IAppliesInSlices<KvResult>)_sliced).TryApply(index, bytes, out result))
            _pauses++;
        Assert.Equal(KvResultCodec.Encode(_whole.Apply(index, bytes)), KvResultCodec.Encode(result));
        Assert.Equal(_whole.StateHash, _sliced.StateHash);
        return result;
    }
}
