using RaftKv.KeyValue;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Compares the answers that the Clerks of one store get with the model of each shard.</summary>
internal sealed class CheckedStore
{
    private readonly SimWorld _world;
    private readonly List<Call> _unknown = [];
    private readonly HashSet<string> _excused = [];

    /// <param name="world">The world.</param>
    /// <param name="configuration">The settings of the seed.</param>
    /// <param name="shards">The number of shards; 0: the store has none.</param>
    /// <param name="shortDisks">The nodes whose disks the seed has limited. It is read again at each refusal.</param>
    public CheckedStore(
        SimWorld world, SeedConfiguration configuration, int shards = 0, IEnumerable<int>? shortDisks = null)
    {
        (_world, IsSharded) = (world, shards > 0);
        Func<long>? bytesOfShards = IsSharded ? () => Oracles!.Sum(oracle => oracle.PeakBytes) : null;
        Oracles = [.. new int[Math.Max(1, shards)]
            .Select(_ => new StoreOracle(world, configuration, bytesOfShards, shortDisks ?? []))];
    }

    public bool IsSharded { get; }

    /// <summary>The history for the checker; null if the store has none.</summary>
    public CheckedHistory? History { get; init; }

    /// <summary>The users; null if everybody may do everything.</summary>
    public ClerkUsers? Users { get; init; }

    public IReadOnlyList<StoreOracle> Oracles { get; }

    /// <summary>The model of a store without shards.</summary>
    public StoreOracle Oracle => Oracles[0];

    public StoreOracle OracleOf(KvKey key) => Oracles[RequestRules.ShardOf(key, Oracles.Count)];

    /// <summary>The model of a range; the first one if the range is in all shards.</summary>
    public StoreOracle OracleOf(KvScan range) => Oracles[RequestRules.ShardOf(range, Oracles.Count) ?? 0];

    public StoreOracle OracleOfLease(long id) => Oracles[RequestRules.ShardOfLease(id, Oracles.Count)];

    /// <summary>The position of the model that runs a request; null if a sharded store has none for it.</summary>
    public int? ShardOf(KvRequest request) => IsSharded ? RequestRules.ShardOf(request, Oracles.Count) : 0;

    /// <summary>Checks an answer.</summary>
    public void Answered(Call call)
    {
        var (request, result) = (call.Request, call.Result);
        Users?.Answered(call, this);
        if (!Oracle.Limits.Any(limits => RequestRules.IsValid(request, limits)))
            Oracle.Fail("invalid requests are rejected", $"{call} is invalid, but gets an answer");
        else if (result.IsStale != call.IsStale)
            Oracle.Fail("stale reads are marked", $"the answer to {call} says IsStale = {result.IsStale}");
        else if (IsSharded && request is { Operation: KvOperation.ReadLeases, Lease: 0 })
            CheckLeasesOfShards(call, result.Leases!);
        else if (IsSharded && RequestRules.ReadsAllShards(request))
            CheckScanOfShards(call, request.Range!, result.Page!);
        else if (ShardOf(request) is not { } shard)
            Oracle.Fail("invalid requests are rejected", $"no single shard can run {call}, but it gets an answer");
        else if (request.Operation == KvOperation.Watch)
            CheckEvents(call, Oracles[shard], result.Events!);
        else
            Check(call, shard, result);
    }

    /// <summary>Checks a rejection.</summary>
    public void Rejected(Call call, KvRefusal? refusal, string message)
    {
        var (request, shard) = (call.Request, ShardOf(call.Request));
        var isValid = Oracle.Limits.All(limits => RequestRules.IsValid(request, limits));
        // The changes of one revision must fit into the memory of the watches.
        if (refusal is null && request.Operation == KvOperation.Watch && Oracle.Refusals.HasLittleMemory)
            return;
        if (Users is not null && (refusal is null ? isValid : refusal.Reason == KvReason.PermissionDenied))
        {
            Users.Denied(call, Oracle);
            return;
        }

        // A leader without memory may propose another command instead. Judge notices if this one has run, too.
        if (ClerkRefusals.IsRefusal(refusal) && Oracle.Refusals.MayLackMemory(request))
            return;

        // So may one whose disks are full, or it proposes nothing at all.
        if (refusal is { IsForDisk: true } && RequestRules.Writes(request) && Oracle.Refusals.NamesShortDisk(refusal))
            return;

        // These reasons do not depend on the state.
        if (refusal is null or { Reason: >= KvReason.KeyTooLong })
        {
            if (isValid && (shard is not null || RequestRules.ReadsAllShards(request)))
                Oracle.Fail(StoreOracle.Property, $"{call} is valid, but is rejected: {message}");
        }
        else if (shard is null || (request.Operation == KvOperation.Watch && !IsCompacted(call, shard.Value, refusal)))
        {
            Oracle.Fail(StoreOracle.Property, $"{call} is rejected: {message}");
        }
        else if (request.Operation != KvOperation.Watch)
        {
            Check(call, shard.Value, new KvResult(KvStatus.Rejected) { Refusal = refusal });
        }
    }

    /// <summary>Records a write that may run, once.</summary>
    public void Lost(Call call) => _unknown.Add(call);

    /// <summary>Allows a write whose answer no check sees.</summary>
    public void Excuse(KvRequest write) => _excused.Add(CallText.Of(write));

    /// <summary>Ends the checks of a cluster that has stopped for good. Its open calls may have run in it.</summary>
    public void Retire(IEnumerable<Call> open)
    {
        _unknown.AddRange(open);
        Judge();
        foreach (var oracle in Oracles)
            oracle.IsRetired = true;
    }

    /// <summary>Demands a call for each write that has run. A call that failed for certain does not count.</summary>
    public void Judge()
    {
        // The history first: another failure may be the consequence of an impossible answer.
        History?.Judge();
        for (var shard = 0; shard < Oracles.Count; shard++)
        {
            foreach (var (request, writes) in Oracles[shard].Writes.Where(each => !_excused.Contains(each.Key)))
            {
                var unclaimed = 0;
                foreach (var write in writes.Where(IsUnexplained))
                {
                    if (++unclaimed > _unknown.Count(
                        call => call.PositionIn(this, shard) < write.Position && call.Text == request))
                        Oracle.Fail("only calls change the store", $"{CallText.Short(request)} has run with "
                            + $"{CallText.Short(CallText.Of(write.Result))}. No call got this answer or is in doubt");
                }
            }
        }
    }

    private static bool IsUnexplained(CommittedWrite write) =>
        write is { IsClaimed: false, Position: > 0, Result.Status: KvStatus.Ok };

    private bool IsCompacted(Call call, int shard, KvRefusal refusal) =>
        refusal.Reason == KvReason.Compacted && call.Request.Revision < (long)refusal.Limit
        && Oracles[shard].StatesSince(0).Any(state => state.Oldest == (long)refusal.Limit);

    private void Check(Call call, int shard, KvResult answer)
    {
        if (RequestRules.Writes(call.Request))
            CheckWrite(call, Oracles[shard], call.PositionIn(this, shard), answer);
        else
            CheckRead(call, Oracles[shard], call.IsStale ? 0 : call.PositionIn(this, shard), answer);
    }

    /// <summary>The write must have run after its call. Of several equal ones, the call takes the first.</summary>
    private static void CheckWrite(Call call, StoreOracle oracle, int since, KvResult answer)
    {
        var text = CallText.Of(answer);
        var writes = oracle.Writes.GetValueOrDefault(call.Text, []).FindAll(
            write => write.Position > since && !write.IsClaimed);
        if (writes.Find(write => CallText.Of(write.Result) == text) is not { } own)
        {
            oracle.Fail(StoreOracle.Property, $"{call} gets " + (writes is [.., var last]
                ? CallText.Difference(text, CallText.Of(last.Result))
                : $"{CallText.Short(text)}, but no such write has run since the call"));
            return;
        }

        own.IsClaimed = true;
        // No other call has this value, so the write is certainly its own.
        if (call.Request.Value.Length > 1)
            oracle.Called(own, call.At);
        if (own.Lease is not { } lease || lease.PromisedAt > call.At)
            return;
        lease.PromisedAt = call.At;
        oracle.CheckExpiry(lease);
    }

    private static void CheckRead(Call call, StoreOracle oracle, int since, KvResult answer)
    {
        RequestModel? nearest = null;
        foreach (var state in oracle.StatesSince(since))
        {
            if (answer.Status == KvStatus.Ok && state.Revision != answer.Revision)
                continue;
            foreach (var limits in oracle.Limits)
            {
                var model = new RequestModel(state, call.Request, limits, oracle.Sizes);
                if (model.Allows(answer))
                    return;
                nearest ??= model;
            }
        }

        if (nearest is null)
            oracle.Fail("a read sees what was committed before it", $"{call} gets revision {answer.Revision}, while "
                + $"the store went from {oracle.StatesSince(since).Last().Revision} to {oracle.Present.Revision}");
        else
            oracle.Fail(
                call.IsStale ? "stale reads show a state that was"
                    : call.Request.Range?.Revision > 0 ? "reads of the past show a state that was"
                    : StoreOracle.Property,
                $"{call} gets {CallText.Difference(CallText.Of(answer), CallText.Of(nearest.Result))}");
    }

    private void CheckEvents(Call call, StoreOracle oracle, KvEvents events)
    {
        const string Property = "a watch reports every change once";
        var (range, from, wait) = (call.Request.Range!, call.Request.Revision, call.Request.Time);
        var told = CallText.Of(events.Changes);
        var committed = CallText.Of(oracle.Changes(range, from, events.Revision).Select(change => change.Event));
        if (from < oracle.First.Oldest)
            oracle.Fail(Promise.Watch.Name, $"{call} gets an answer, but the history begins at {oracle.First.Oldest}");
        else if (told != committed)
            oracle.Fail(Property, $"{call} gets up to {events.Revision} {CallText.Difference(told, committed)}");
        else if (events.Revision < from - 1 || events.Revision > Math.Max(from - 1, oracle.Present.Revision))
            oracle.Fail(Property, $"{call} ends at {events.Revision}; the last revision is {oracle.Present.Revision}");
        else if (!oracle.AllChanges(range, from, events.Revision).Any()
            && _world.Now - call.At + LeaseLife.Rounding < wait * 100 / oracle.FastestPercent)
            oracle.Fail(Property, $"{call} ends without a change after {Seconds.Duration(_world.Now - call.At)}");
    }

    /// <summary>The list is in order, and has the leases of each shard at some moment of the call.</summary>
    private void CheckLeasesOfShards(Call call, IReadOnlyList<KvLease> leases)
    {
        // Some parts may have come from the cluster before a restore.
        if (call.Store != this)
            return;
        long[] ids = [.. leases.Select(lease => lease.Id)];
        foreach (var (shard, oracle) in Oracles.Index())
        {
            var own = Array.FindAll(ids, id => OracleOfLease(id) == oracle);
            var states = oracle.StatesSince(call.PositionIn(this, shard));
            if (!ids.SequenceEqual(ids.Order()) || !states.Any(state => own.SequenceEqual(state.Leases.Keys)))
                oracle.Fail(StoreOracle.Property, $"{call} gets {CallText.Short(CallText.Of(call.Result))}, but shard "
                    + $"{shard + 1} has {string.Join(' ', oracle.Leases.Keys.Select(id => $"{id:x}"))}");
        }
    }

    /// <summary>Each shard is read at its own moment. The page has all their keys before the next page.</summary>
    private void CheckScanOfShards(Call call, KvScan range, KvPage page)
    {
        // Some pages may have come from the cluster before a restore.
        if (call.Store != this)
            return;
        var covered = page.Next is null ? range : range with { To = page.Next };
        var (fewest, most) = (0L, 0L);
        for (var shard = 0; shard < Oracles.Count; shard++)
        {
            var own = CallText.Of(page.Items.Where(item => OracleOf(item.Key) == Oracles[shard]));
            long[] counts =
            [
                .. Oracles[shard].StatesSince(call.IsStale ? 0 : call.PositionIn(this, shard))
                    .DistinctBy(state => (state.Revision, state.BeganAt))
                    .Where(state => own == CallText.Of(range.CountOnly ? [] : state.In(covered)))
                    .Select(state => state.Count(range)),
            ];
            if (counts.Length == 0)
            {
                Oracle.Fail(StoreOracle.Property, $"{call} gets from shard {shard + 1} "
                    + CallText.Difference(own, CallText.Of(Oracles[shard].Present.In(covered))));
                return;
            }

            (fewest, most) = (fewest + counts.Min(), most + counts.Max());
        }

        if (page.Count < fewest || page.Count > most || page is { Next: not null, Items.Count: 0 }
            || (range.Limit > 0 && page.Items.Count > range.Limit)
            || page.Items.Zip(page.Items.Skip(1)).Any(pair => StoreState.Compare(pair.First.Key, pair.Second.Key) >= 0))
            Oracle.Fail(StoreOracle.Property,
                $"{call} gets {CallText.Short(CallText.Of(page))}; the shards had {fewest} to {most} such keys");
    }
}
