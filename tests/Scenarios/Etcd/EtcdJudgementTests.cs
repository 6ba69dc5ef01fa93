using Google.Protobuf;
using RaftKv.CoreRigs;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;
using static Google.Protobuf.ByteString;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.Scenarios.Etcd;

/// <summary>The checks of the sweep's etcd clients accept what etcd may do, and nothing else.</summary>
public sealed class EtcdJudgementTests
{
    private const long Bump = 1_000_000_000_000;

    private static readonly ByteString _key = CopyFromUtf8("k");
    private static readonly EtcdError _timedOut = new(14, "etcdserver: request timed out");

    private readonly List<Exchange> _calls = [];
    private readonly List<Event> _changes = [];
    private Instant _start = Instant.Empty;

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, EtcdProperties.Linearizability)]
    public void Only_a_serializable_read_may_miss_an_acknowledged_put(bool isSerializable, string? broken)
    {
        Put(0, "a", revision: 2);
        Call(10, new RangeRequest { Key = _key, Serializable = isSerializable }, new RangeResponse { Header = At(1) });

        Assert.Equal(broken, Judge()?.Property);
    }

    [Fact]
    public void A_grant_replaces_the_permission_for_its_range_where_etcd_would_keep_both()
    {
        var range = new Permission { Key = _key, RangeEnd = CopyFromUtf8("l") };
        var write = new Permission { Key = _key, PermType = Permission.Types.Type.Write };
        Call(0, new AuthRoleAddRequest { Name = "r" }, new AuthRoleAddResponse { Header = At(2) });
        foreach (var (number, permission) in ((Permission[])[range, new() { Key = _key }, write]).Index())
        {
            Call(10 * (number + 1), new AuthRoleGrantPermissionRequest { Name = "r", Perm = permission },
                new AuthRoleGrantPermissionResponse { Header = At(number + 3) });
        }

        Call(50, new AuthRoleGetRequest { Role = "r" },
            new AuthRoleGetResponse { Header = At(5), Perm = { range, write } });

        Assert.Null(Judge());
    }

    [Theory]
    [InlineData(2, 40, null)]
    [InlineData(3, 40, EtcdProperties.Members)]
    [InlineData(2, 20, EtcdProperties.Members)]
    public void A_hash_is_compacted_only_behind_an_earlier_compaction(long revision, int calledMs, string? broken)
    {
        Put(0, "a", revision: 2);
        Put(10, "b", revision: 3);
        Call(30, new CompactionRequest { Revision = 3 }, new CompactionResponse { Header = At(3) });
        Call(calledMs, new HashKVRequest { Revision = revision }, null).Error = EtcdError.Compacted;

        Assert.Equal(broken, Judge()?.Property);
    }

    [Fact]
    public void A_wrong_field_is_named()
    {
        var pair = Put(0, "a", revision: 2);
        Call(10, new RangeRequest { Key = _key }, new RangeResponse { Header = At(2), Kvs = { pair }, Count = 2 });

        Assert.EndsWith("but count is 2 instead of 1", Judge()!.Details, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, null)]
    [InlineData(200, EtcdProperties.Linearizability)]
    public void A_put_with_an_unknown_outcome_may_happen_late_but_not_early(int calledMs, string? broken)
    {
        Call(calledMs, new PutRequest { Key = _key, Value = CopyFromUtf8("a") }, null).Error = _timedOut;
        var pair = Change("a", revision: 2);
        Call(50, new RangeRequest { Key = _key }, new RangeResponse { Header = At(1) });
        Call(100, new RangeRequest { Key = _key }, new RangeResponse { Header = At(2), Kvs = { pair }, Count = 1 });

        Assert.Equal(broken, Judge()?.Property);
    }

    [Theory]
    [InlineData(100, true, null)]
    [InlineData(100, false, EtcdProperties.Refusals)]
    [InlineData(40, true, EtcdProperties.Refusals)]
    public void A_short_call_may_be_refused_only_while_a_fault_takes_all_memory(
        int untilMs, bool takesAll, string? broken)
    {
        var call = Call(50, new RangeRequest { Key = _key }, null);
        call.Error = new EtcdError(8, "any text");
        call.Shortages = [new Shortage(0, takesAll) { UntilTicks = untilMs * TimeSpan.TicksPerMillisecond }];

        Assert.Equal(broken, Judge()?.Property);
    }

    [Theory]
    [InlineData(8, false, null)]
    [InlineData(8, true, EtcdProperties.Linearizability)]
    [InlineData(2, true, null)]
    [InlineData(2, false, EtcdProperties.Linearizability)]
    public void A_refused_write_changes_nothing_and_one_without_its_response_is_applied(
        int code, bool isApplied, string? broken)
    {
        var put = new RequestOp { RequestPut = new() { Key = _key, Value = CopyFromUtf8("a") } };
        var call = Call(0, new TxnRequest { Success = { put } }, null);
        call.Error = new EtcdError(code, "any text");
        call.Shortages = [new Shortage(0, TakesAll: true)];
        var response = isApplied
            ? new RangeResponse { Header = At(2), Kvs = { Change("a", revision: 2) }, Count = 1 }
            : new RangeResponse { Header = At(1) };
        Call(50, new RangeRequest { Key = _key }, response);

        Assert.Equal(broken, Judge()?.Property);
    }

    [Theory]
    [InlineData(3100, null)]
    [InlineData(2900, EtcdProperties.Linearizability)]
    public void A_lease_ends_no_earlier_than_its_time_after_a_renewal(int goneMs, string? broken)
    {
        Call(0, new LeaseGrantRequest { TTL = 2 }, new LeaseGrantResponse { Header = At(1), ID = 7, TTL = 2 });
        Call(1000, new LeaseKeepAliveRequest { ID = 7 }, new LeaseKeepAliveResponse { Header = At(1), ID = 7, TTL = 2 })
            .Error = _timedOut;
        Call(goneMs, new LeaseLeasesRequest(), new LeaseLeasesResponse { Header = At(1) });

        Assert.Equal(broken, Judge()?.Property);
    }

    [Fact]
    public void A_slow_renewal_may_belong_to_the_next_lease_with_its_id()
    {
        var grant = new LeaseGrantRequest { ID = 7, TTL = 2 };
        var granted = new LeaseGrantResponse { Header = At(1), ID = 7, TTL = 2 };
        Call(0, grant, granted);
        var renewal = Call(1900, new LeaseKeepAliveRequest { ID = 7 }, null);
        var second = Call(2100, grant, granted);
        renewal.EndedTicks = second.EndedTicks + 1;
        renewal.Responses.Add(new(renewal.EndedTicks, new LeaseKeepAliveResponse { Header = At(1), ID = 7, TTL = 2 }));
        renewal.Error = _timedOut;

        Assert.Null(Judge());
    }

    [Fact]
    public void The_second_in_line_does_not_get_the_lock()
    {
        foreach (var lease in (int[])[1, 2])
        {
            var key = CopyFromUtf8($"k/{lease}");
            var pair = new Pair { Key = key, CreateRevision = lease + 1, ModRevision = lease + 1, Version = 1 };
            _changes.Add(new Event { Kv = new Pair(pair) { Lease = lease } });
            Call(10 * lease, new LockRequest { Name = _key }, new LockResponse { Header = At(lease + 1), Key = key });
        }

        var finding = Judge()!;

        Assert.Equal(EtcdProperties.OneOwner, finding.Property);
        Assert.StartsWith("c1.2 Lock(name k)", finding.Details, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("event 2, event 3, progress 3", null)]
    [InlineData("event 3", EtcdProperties.Events)]
    [InlineData("event 2, event 2", EtcdProperties.Events)]
    [InlineData("event 2, progress 3", EtcdProperties.Progress)]
    [InlineData("event 2, event 3, progress 2", EtcdProperties.Progress)]
    [InlineData("event 2, cancel 0", EtcdProperties.Cancellation)]
    [InlineData("cancel 3", EtcdProperties.Cancellation)]
    public void A_watch_gets_every_change_once_before_its_progress(string responses, string? broken)
    {
        Put(0, "a", revision: 2);
        Put(10, "b", revision: 3);
        var create = new WatchCreateRequest { Key = _key, StartRevision = 2, ProgressNotify = true };
        var watch = Call(
            20, new WatchRequest { CreateRequest = create }, new WatchResponse { Header = At(3), Created = true });
        watch.Error = _timedOut;
        foreach (var words in responses.Split(", "))
        {
            var revision = words[^1] - '0';
            watch.Responses.Add(new(watch.EndedTicks, words[0] switch
            {
                'e' => new WatchResponse { Header = At(3), Events = { _changes[revision - 2] } },
                'p' => new WatchResponse { Header = At(revision) },
                _ => new WatchResponse { Header = At(3), Canceled = true, CompactRevision = revision },
            }));
        }

        Assert.Equal(broken, Judge()?.Property);
    }

    [Theory]
    [InlineData("in the backup", Bump + 2, null)]
    [InlineData("after the backup", Bump + 2, EtcdProperties.Linearizability)]
    [InlineData("in the backup", 2, EtcdProperties.Linearizability)]
    public void A_restored_cluster_has_the_keys_of_the_backup_at_a_later_revision(
        string value, long revision, string? broken)
    {
        var pair = new Pair(Put(0, "in the backup", revision: 2)) { Value = CopyFromUtf8(value) };
        Put(10, "after the backup", revision: 3);
        RestoreFirstPut();
        var response = new RangeResponse { Header = At(revision), Kvs = { pair }, Count = 1 };
        Call(20, new RangeRequest { Key = _key }, response);

        Assert.Equal(broken, Judge()?.Property);
    }

    [Fact]
    public void A_watch_does_not_pass_a_restore_in_silence()
    {
        Put(0, "a", revision: 2);
        RestoreFirstPut();
        var create = new WatchRequest { CreateRequest = new() { Key = _key, StartRevision = 3 } };
        var watch = Call(20, create, new WatchResponse { Header = At(Bump + 2), Created = true });
        watch.Error = _timedOut;
        watch.Responses.Add(new(watch.EndedTicks, new WatchResponse { Header = At(Bump + 2), WatchId = -1 }));

        Assert.EndsWith("it needs changes from before the restore", Judge()!.Details, StringComparison.Ordinal);
    }

    private static ResponseHeader At(long revision) => new() { Revision = revision, MemberId = 1 };

    private Pair Change(string value, long revision)
    {
        var pair = new Pair { Key = _key, Value = CopyFromUtf8(value), CreateRevision = 2, ModRevision = revision };
        pair.Version = revision - 1;
        _changes.Add(new Event { Kv = pair });
        return pair;
    }

    private Pair Put(int atMs, string value, long revision)
    {
        var put = new PutRequest { Key = _key, Value = CopyFromUtf8(value) };
        Call(atMs, put, new PutResponse { Header = At(revision) });
        return Change(value, revision);
    }

    private Exchange Call(int atMs, IMessage request, IMessage? response)
    {
        var call = new Exchange($"c1.{_calls.Count + 1}", 0, MethodPaths.Of(request))
        {
            EndedTicks = (atMs + 5) * TimeSpan.TicksPerMillisecond,
            Requests = { new(atMs * TimeSpan.TicksPerMillisecond, request) },
        };
        if (response is not null)
            call.Responses.Add(new(call.EndedTicks, response));
        _calls.Add(call);
        return call;
    }

    private void RestoreFirstPut()
    {
        var log = new ReplayedLog(new KvStateMachine(new KvOptions()));
        log.Store.State.BeginHistory();
        var client = log.Store.Apply(new(1), KvCommandCodec.Encode(KvCommands.Open(1))).Session!.Client.Value;
        var first = _changes[0].Kv;
        var put = KvCommands.Put(first.Key.ToStringUtf8(), first.Value.ToStringUtf8(), client);
        log.Store.Apply(new(2), KvCommandCodec.Encode(put));
        _start = RestoredModel.Of(Verdict().Last!, log, Bump, _ => 0);
        _calls.Clear();
        _changes.Clear();
    }

    private Finding? Judge() => Verdict().First;

    private Judgement Verdict()
    {
        var choose = new Decisions(1).Stream(Concern.Configuration);
        var drawn = Clusters.Draw(SeedKind.Etcd, choose);
        var judgement = Judgement.Of(
            _calls, _changes, drawn with { Faults = drawn.Faults with { ClockFaults = false } }, start: _start);
        Assert.False(judgement.IsUndecided);
        return judgement;
    }
}
