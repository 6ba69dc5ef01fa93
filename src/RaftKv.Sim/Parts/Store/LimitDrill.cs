using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Etcd;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Takes a store exactly to the limits that the oracle leaves open. A client cannot rely on their details, but members
/// of different releases must agree on them.
/// </summary>
internal sealed class LimitDrill(Rig rig)
{
    /// <summary>What each key of a result counts beside its bytes, under etcd's rules.</summary>
    private const int ItemBytes = 80;

    private static readonly KvScan _all = new() { From = "0" };

    public Task RunAsync()
    {
        ReplaceSessions();
        RaiseAlarms();
        RaiseMostAlarms();
        for (var rounds = 0; rounds < 8; rounds++)
        {
            ReadWhole();
            ReadPaged();
        }

        FindInFullStore();
        CompareRange();
        ForbidKeys();
        FillTransaction();
        return Task.CompletedTask;
    }

    private static KvRequest Both(KvRequest first, KvRequest second) =>
        KvRequest.Transact(new([], [first, second], []));

    private void ReplaceSessions()
    {
        const int Most = 3;
        var timeoutMs = rig.Any(100, 60_000);
        var graceMs = Math.Min(timeoutMs / 2, 10_000);
        var store = new LabStore(new() { Limits = new() { MaxSessions = Most, SessionTimeout = Rig.Ms(timeoutMs) } });
        var open = new List<Session>();
        for (var steps = 0; steps < 40; steps++)
        {
            store.TimeMs += rig.Any(0, 0, 1, graceMs);
            open.RemoveAll(session => store.TimeMs - session.UsedMs > timeoutMs);
            if (open.Count > 0 && rig.OneIn(3))
                Use(open[rig.Below(open.Count)], writes: !rig.OneIn(3));
            else
                Open();
            var found = open.Count(session => store.Machine.State.Sessions.Contains(session.Client));
            rig.Same(
                "the numbers of right and of all sessions",
                [found, store.Machine.SessionCount],
                [open.Count, open.Count]);
        }

        var before = store.TimeMs;
        store.TimeMs = KvCommand.LatestTimeMs;
        store.Apply(KvRequest.OpenSession, default);
        rig.Equal("the longest step of the time", Rig.Ms(store.Machine.TimeMs - before), TimeSpan.FromDays(1));

        void Use(Session session, bool writes)
        {
            store.Apply(writes ? KvRequest.Delete("k") : KvRequest.KeepAlive, session.Client);
            open.Remove(session);
            open.Add(new Session(session.Client, store.TimeMs, writes));
        }

        void Open()
        {
            var idle = open.Where(session => store.TimeMs - session.UsedMs > graceMs);
            if (open.Count == Most && idle.MinBy(session => session.HasResult) is { } replaced)
                open.Remove(replaced);
            var result = store.Apply(KvRequest.OpenSession, default);
            rig.Equal("the answer to a new client", result.Status, open.Count < Most ? KvStatus.Ok : KvStatus.Busy);
            if (result.Session is { } opened)
                open.Add(new Session(opened.Client, store.TimeMs, HasResult: false));
        }
    }

    private void RaiseAlarms()
    {
        var store = new LabStore(new KvOptions());
        var full = new KvAlarm(KvAlarmKind.NoSpace, 0);
        var grant = KvRequest.GrantLease(Rig.Moment);
        Require(store, rig.Any(full.ToRequest(isRaised: true), grant), KvReason.NoHistory);
        store.Apply(KvRequest.BeginHistory);
        var raised = new HashSet<KvAlarm>();
        for (var steps = 0; steps < 8; steps++)
        {
            var alarm = new KvAlarm(rig.Any(Enum.GetValues<KvAlarmKind>()), (ulong)rig.Below(2));
            var raises = rig.OneIn(2);
            var isChange = raises ? raised.Add(alarm) : raised.Remove(alarm);
            var hash = store.Machine.StateHash;
            var result = store.Apply(alarm.ToRequest(raises), default);
            rig.Same(
                "an alarm's result and new hash",
                [result.Succeeded, store.Machine.StateHash != hash],
                [isChange, isChange]);
            rig.Require(
                raised.SetEquals(SnapshotImage.Reopen(store.Machine).Alarms.Raised), "a snapshot has other alarms");

            KvReason? ofAll = raised.Any(each => each.Kind == KvAlarmKind.Corrupt) ? KvReason.Corrupt : null;
            var growth =
                rig.Any(grant, KvRequest.Append("k", ""), KvRequest.Transact(new([], [], [KvRequest.Put("k", "")])));
            Require(store, growth, ofAll ?? (raised.Count > 0 ? KvReason.NoSpace : null));
            Require(store, Both(KvRequest.Get("k"), KvRequest.Delete("k")), ofAll);
            Require(store, rig.Any(KvRequest.RenewLease(1), KvRequest.Put("\0raftkv/k", "v")), null);
        }
    }

    private void RaiseMostAlarms()
    {
        const int Most = 256;
        var store = LabStore.WithHistory(new KvOptions());
        for (var member = 0UL; member <= Most; member++)
        {
            var result = store.Apply(new KvAlarm(KvAlarmKind.NoSpace, member).ToRequest(isRaised: true));
            rig.Equal("the refusal of an alarm", result.Refusal?.Reason, member < Most ? null : KvReason.TooManyAlarms);
        }

        rig.Equal("the number of stored alarms", SnapshotImage.Reopen(store.Machine).Alarms.Raised.Count, Most);
        Require(store, new KvAlarm(KvAlarmKind.NoSpace, 0).ToRequest(isRaised: false), null);
    }

    /// <summary>Makes a store with the keys 0, 1 and 2.</summary>
    private (LabStore Store, int[] ValueBytes) Fill(Sizes sizes)
    {
        var store = LabStore.WithHistory(new KvOptions { Sizes = sizes });
        int[] values = [.. Enumerable.Range(0, 3).Select(_ => rig.Any(2, 19, 99))];
        foreach (var (key, bytes) in values.Index())
            store.Apply(KvRequest.Put($"{key}", new byte[bytes]));
        return (store, values);
    }

    private void ReadWhole()
    {
        var (store, values) = Fill(Sizes.Default);
        var hasEtcdRules = rig.OneIn(2);
        var rangeBytes = values.Sum(bytes => 1 + bytes + (hasEtcdRules ? ItemBytes : 0));
        var deletion = KvRequest.DeleteRange(_all) with { ReturnPrevious = true };
        var get = KvRequest.Get("0");
        var (request, readBytes) = rig.Any(
            (deletion, rangeBytes), (Both(get, deletion), values[0] + rangeBytes),
            (Both(get, KvRequest.Scan(_all)), values[0] + rangeBytes),
            (Both(get, KvRequest.Delete("1") with { ReturnPrevious = true }), values[0] + values[1]));
        store.Limits = new KvLimits { MaxTransactionBytes = readBytes - 1, HasEtcdRules = hasEtcdRules };
        var refusal = store.Apply(request).Refusal;
        rig.Equal("the refusal", refusal, new KvRefusal(KvReason.ReadsTooMuch, (ulong)readBytes, (ulong)readBytes - 1));
        var fitting = store.Limits with { MaxTransactionBytes = readBytes };
        store.Limits = store.Limits with { MaxTransactionBytes = 1 };
        Require(store, KvRequest.Transact(new([], [get], [])), null);
        store.Limits = fitting;
        Require(store, request, null);
    }

    private void ReadPaged()
    {
        var room = rig.Any(1, 79, 80, 120, 200, 300, 301);
        var (store, values) = Fill(new Sizes { ResultBytes = room });
        store.Limits = KvLimits.Default.ForEtcd(hasEtcdRules: true);
        var request = Both(KvRequest.Scan(_all), KvRequest.DeleteRange(_all) with { ReturnPrevious = true });
        foreach (var page in store.Apply(request).Results!.Select(result => result.Page!))
        {
            var fitting = Enumerable.Range(1, values.Length).Count(keys => values.Take(keys).Sum() + keys <= room);
            var expected = room <= 0 ? 0 : Math.Clamp(fitting, 1, 1 + (room / ItemBytes));
            rig.Equal($"the number of keys in {room} bytes", page.Items.Count, expected);
            rig.Equal("whether the range goes on", page.Next is not null, expected < values.Length);
            room -= values.Take(expected).Sum(bytes => 1 + bytes + ItemBytes);
        }
    }

    /// <summary>Found values may take another eighth of the quota.</summary>
    private void FindInFullStore()
    {
        var (store, _) = Fill(Sizes.Default);
        store.Apply(KvRequest.KeepAlive);
        var used = store.Machine.MemoryBytes;
        for (var quota = (used * 8 / 9) - 1; quota <= (used * 8 / 9) + 2; quota++)
        {
            store.Limits = new KvLimits { MaxStoreBytes = quota };
            var most = quota * 9 / 8;
            var refusal = store.Apply(KvRequest.CompareAndSwap("0", null, new byte[1])).Refusal;
            rig.Equal(
                "the refusal of a swap",
                refusal,
                used > most ? new KvRefusal(KvReason.StoreFull, (ulong)used, (ulong)most) : null);
        }
    }

    /// <summary>A Clerk may compare as many keys as it may delete. etcd's clients have no such limit.</summary>
    private void CompareRange()
    {
        var most = rig.Any(2, 3);
        var (store, values) = Fill(new Sizes { DeletedKeys = most });
        var compare = KvCompare.Of("", KvTarget.Version, KvRelation.Equal, 1) with { Range = _all };
        var request = KvRequest.Transact(new([compare], [], [KvRequest.Delete("k")]));
        Require(store, request, values.Length > most ? KvReason.TooManyKeys : null);
        store.Limits = KvLimits.Default.ForEtcd(hasEtcdRules: true);
        Require(store, request, null);
    }

    /// <summary>After the leader's check, a lease may get a key that the user must not write.</summary>
    private void ForbidKeys()
    {
        var store = LabStore.WithHistory(new KvOptions());
        var put = KvRequest.Put("1", "v") with { Lease = 1 };
        store.Apply(KvRequest.GrantLease(Rig.Moment, put.Lease));
        store.Apply(put);
        var use = rig.Any(put, Both(KvRequest.Get("k"), put), KvRequest.RenewLease(1), KvRequest.RevokeLease(1));
        KvScan[] others = [new() { To = "1" }, new() { From = "1\0" }];
        Require(store, use with { Forbidden = [others[0], KvScan.Of("1")] }, KvReason.PermissionDenied);
        Require(store, use with { Forbidden = others }, null);
    }

    /// <summary>A session must be able to keep the result of the widest and deepest transaction.</summary>
    private void FillTransaction()
    {
        var (store, _) = Fill(Sizes.Default);
        var request = Both(KvRequest.Scan(_all), KvRequest.Put("k", "v"));
        for (var depth = 2; depth < KvTransaction.MaxDepth; depth++)
            request = Both(KvRequest.Get("0"), request);
        var reads = Enumerable.Repeat(KvRequest.Scan(_all), 2 * KvTransaction.MaxDepth);
        Encodings.CheckStored(store.Apply(KvRequest.Transact(new([], [.. reads, request], []))));
    }

    private void Require(LabStore store, KvRequest request, KvReason? refusal)
    {
        var result = store.Apply(request);
        rig.Equal($"the refusal of {request}", result.Refusal?.Reason, refusal);
        rig.Equal("the revision of its result", result.Revision, store.Machine.Revision);
        rig.Require(refusal is null || !result.Succeeded, $"{request} is refused, and says that it has succeeded");
    }

    private sealed record Session(ClientId Client, long UsedMs, bool HasResult);
}
