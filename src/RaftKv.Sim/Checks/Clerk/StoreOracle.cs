using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The model of one group's store. It runs the committed commands in their order, and never reads the state of a
/// replica. It takes from a replica's result only what the store may choose: new ids, and refusals for lack of memory.
/// <see cref="CheckedCalls"/> demands that the commands are those that the clients sent.
/// </summary>
internal sealed class StoreOracle
{
    public const string Property = "answers are those of the model";

    private const long DayMs = 24 * 60 * 60 * 1000;

    private readonly SimWorld _world;
    private readonly SeedConfiguration _configuration;
    private readonly List<StoreState> _states = [StoreState.Empty];
    private readonly List<(KvEvent Event, TimeSpan At)> _changes = [];
    private readonly OrderedDictionary<string, List<CommittedWrite>> _writes = [];
    private readonly SortedDictionary<long, LeaseLife> _leases = [];
    private readonly bool _sharesQuota;

    // The time of the log at a write, and of its call: the pair that limits later times most.
    private (long Ms, TimeSpan At)? _start;

    public StoreOracle(
        SimWorld world, SeedConfiguration configuration, Func<long>? bytesOfShards, IEnumerable<int> shortDisks)
    {
        (_world, _configuration, Sessions) = (world, configuration, new SessionModel(Fail));
        Refusals = new ClerkRefusals(configuration, Sessions, bytesOfShards, shortDisks);
        _sharesQuota = bytesOfShards is not null && configuration.Storage.Limits.MaxStoreBytes > 0;
        var storage = configuration.Storage;
        Limits = storage.UnlikeServers == 0 ? [storage.Limits]
            : [storage.Limits, (storage with { UnlikeServers = -1 }).OptionsOf(new NodeId(1)).Limits];
    }

    /// <summary>Occurs when a lease is revoked or expires.</summary>
    public event Action<LeaseLife>? LeaseEnded;

    /// <summary>The limits that a server may have.</summary>
    public IReadOnlyList<KvLimits> Limits { get; set; }

    public SessionModel Sessions { get; }

    public ClerkRefusals Refusals { get; }

    public ChosenLeases ChosenLeases { get; } = new();

    public Sizes Sizes => _configuration.Sizes;

    /// <summary>Whether all clocks may skip some time, those of the clients too.</summary>
    public bool ClocksSkip => _configuration.ClusterFaults is { StandsStill: true } or { LongTurnsEvery.Ticks: > 0 };

    /// <summary>How fast the servers' clocks can run, in per cent of true time.</summary>
    public int FastestPercent => ClocksSkip ? int.MaxValue
        : !_configuration.Faults.ClockFaults ? 100
        : _configuration.Raft.LeaseReads ? 100 + _configuration.Raft.ClockDriftPercent
        : 200;

    /// <summary>The index of the last command that any server has applied.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>The number of committed commands.</summary>
    public int Position => _states.Count - 1;

    public StoreState Present => _states[^1];

    /// <summary>The largest size that a shard with a quota has had, with its sessions.</summary>
    public long PeakBytes { get; private set; }

    /// <summary>The state with which the cluster began.</summary>
    public StoreState First => _states[0];

    /// <summary>Whether another cluster has taken over. Then this model knows too little to judge anything.</summary>
    public bool IsRetired { get; set; }

    /// <summary>The leases that live, in the order of their ids.</summary>
    public IReadOnlyDictionary<long, LeaseLife> Leases => _leases;

    /// <summary>The writes that have run, by the text of their requests.</summary>
    public IReadOnlyDictionary<string, List<CommittedWrite>> Writes => _writes;

    /// <summary>Whether the leader still has to compact. Each record has at least four bytes besides its key.</summary>
    public bool HasTooMuchHistory => Changes(new KvScan(), Present.Oldest + 1)
        .Sum(change => 4L + change.Event.Key.Length) > _configuration.Storage.MaxHistoryBytes;

    /// <summary>The states after so many commands and later, the newest first.</summary>
    public IEnumerable<StoreState> StatesSince(int position)
    {
        for (var each = Position; each >= Math.Max(0, position); each--)
            yield return _states[each];
    }

    /// <summary>The changes in a range of keys and revisions, each with the time of its commit.</summary>
    public IEnumerable<(KvEvent Event, TimeSpan At)> Changes(KvScan range, long from, long to = long.MaxValue) =>
        AllChanges(range, from, to).Where(change => !RequestRules.Hides(range, change.Event.Key.Span));

    /// <summary>Like <see cref="Changes"/>, with those of the cluster's own keys.</summary>
    public IEnumerable<(KvEvent Event, TimeSpan At)> AllChanges(KvScan range, long from, long to = long.MaxValue)
    {
        var first = _changes.FindLastIndex(change => change.Event.Revision < from) + 1;
        return _changes.Skip(first).TakeWhile(change => change.Event.Revision <= to)
            .Where(change => StoreState.IsIn(range, change.Event.Key.Span));
    }

    /// <summary>The revision that the cluster before this one has reached.</summary>
    public long ReachedBefore { get; set; }

    public void Fail(string property, string details)
    {
        if (!IsRetired)
            _world.Scheduler.Fail(_world.Scheduler.Current, new InvariantViolationException(property, details));
    }

    /// <summary>
    /// Begins with the state that a restore or a recovery has kept. The writes that led to it have position 0: they
    /// can still answer retries.
    /// </summary>
    public void Inherit(LogStep origin)
    {
        LogStep.Replay(origin, Sizes, Run, by =>
        {
            _states.Add(Present.Bump(by ?? 0) with { AwaitsClock = by is null || Present.AwaitsClock });
            _changes.Clear();
        });
        _states.RemoveRange(0, Position);
        Index = LogIndex.Zero;
        foreach (var write in _writes.Values.SelectMany(writes => writes))
            write.Position = 0;
    }

    /// <summary>Fails the seed if a lease has expired before the time that its owner was promised.</summary>
    public void CheckExpiry(LeaseLife lease)
    {
        if (lease.WhyEarly(FastestPercent) is { } early)
            Fail("a lease never ends early", early);
    }

    /// <summary>Records the call of a write. The time of the log must not outrun the clocks from then on.</summary>
    public void Called(CommittedWrite write, TimeSpan at)
    {
        if (_start is not { } old || (at >= old.At && LatestMs(old, at) > _states[write.Position].NowMs))
            _start = (_states[write.Position].NowMs, at);
    }

    /// <summary>Runs a command that a server has applied, unless another server was first.</summary>
    public void Applied(LogIndex index, KvCommand command, KvResult result)
    {
        if (index > Index)
            Run(index, command, result);
    }

    private void Run(LogIndex index, KvCommand command, KvResult result)
    {
        Index = index;
        var before = Present;
        var state = before with { NowMs = Math.Clamp(command.TimeMs, before.NowMs, before.NowMs + DayMs) };
        if (!ClocksSkip && _start is { } start && state.NowMs > LatestMs(start, _world.Now + LeaseLife.Rounding))
            Fail("a lease never ends early", $"the time of the log has advanced by {state.NowMs - start.Ms} ms in the "
                + $"{Seconds.Duration(_world.Now - start.At)} since a call that could have renewed a lease");
        Sessions.Advance(state.NowMs);
        state = Run(state, command, result);
        if (before.AwaitsClock && !state.AwaitsClock && state.Revision < ReachedBefore)
            Fail(Promise.Revisions.Name, $"the first leader goes on at {state.Revision}, after {ReachedBefore}");
        if (before.AwaitsClock && command.ClientId != default)
            Fail(Promise.Revisions.Name, $"{command.Request} runs before the revision is raised");
        _states.Add(state);
        if (_sharesQuota)
            PeakBytes = Math.Max(PeakBytes, state.Bytes + Sessions.MostBytes);
        if (before is { BeganAt: > 0, AwaitsClock: false } && state.Revision > before.Revision)
            _changes.AddRange(state.LastChanges().Select(change => (change, _world.Now)));
        if (state.Leases.Count < _leases.Count)
            EndLeases(hasExpired: command.Operation == KvOperation.ExpireLeases);
        if (result.Status == KvStatus.Ok && command.Operation == KvOperation.ExpireLeases
            && result.Revision != state.Revision)
            Fail(Property, $"the end of leases leads to revision {result.Revision}; the model has {state.Revision}");
    }

    private long LatestMs((long Ms, TimeSpan At) start, TimeSpan now) =>
        start.Ms + ((now - start.At).Ticks / TimeSpan.TicksPerMillisecond * FastestPercent / 100);

    private StoreState Run(StoreState state, KvCommand command, in KvResult result)
    {
        switch (command.Operation)
        {
            case KvOperation.OpenSession:
                Sessions.Open(command, result, state.NowMs);
                return state;
            case KvOperation.CloseSession:
                Sessions.Close(command);
                return state;
            case KvOperation.BeginHistory when state.AwaitsClock && command.Parts.Clock > 0:
                _changes.Clear();
                var ahead = command.Parts.Clock - state.Revision;
                return state.Bump(ahead > 0 ? ahead : 1_000_000_000_000) with { AwaitsClock = false };
            case KvOperation.BeginHistory:
                return state.BeginHistory();
            case KvOperation.ExpireLeases:
                return Expire(state);
            case KvOperation.Compact when command.ClientId == default:
                CheckLeadersCompaction(command.Request.Revision);
                return new RequestModel(state, command.Request, Limits[0], Sizes).State;
            default:
                return RequestRules.Writes(command.Request)
                    && Sessions.Use(command, result, state.NowMs) is { } session
                        ? Write(state, command, result, session)
                        : state;
        }
    }

    /// <summary>Ends the leases that are due, the earliest first, until enough keys are deleted.</summary>
    private StoreState Expire(StoreState state)
    {
        var keys = 0;
        foreach (var (id, lease) in state.Leases.OrderBy(lease => lease.Value.DueMs))
        {
            if (lease.DueMs >= state.NowMs || keys >= Sizes.ExpiredKeys)
                break;
            keys += state.KeysOf(id).Length;
            state = state.EndLease(id);
        }

        return state.Commit();
    }

    /// <summary>The leader keeps three quarters of the budget. A record has at most 60 bytes of its own.</summary>
    private void CheckLeadersCompaction(long revision)
    {
        var most = AllChanges(new KvScan(), revision - 1)
            .Sum(change => 60L + change.Event.Key.Length + (change.Event.Previous?.Value.Length ?? 0));
        // The other shards of its node may leave a shard no more than an equal part.
        var budget = _configuration.Storage.MaxHistoryBytes / Math.Max(1, _configuration.Shards);
        if (!Refusals.HasLittleMemory && most < budget / 4 * 3)
            Fail("the history is as long as its budget", $"the leader compacts to revision {revision}, which leaves "
                + $"at most {most} of {budget} bytes");
    }

    private StoreState Write(StoreState state, KvCommand command, in KvResult result, SessionModel.Session session)
    {
        var request = CallText.Of(ChosenLeases.AsCalled(command));
        if (!ChosenLeases.TryAdd(command))
            Fail(ChosenLeases.Property, $"the leader chooses the id {command.Request.Lease:x} a second time");
        var chosen = result.Leases is [var lease] ? lease.Id : 0;
        RequestModel? model = null;
        var isRight = false;
        for (var each = 0; each < Limits.Count && !isRight; each++)
        {
            model = new RequestModel(state, command.Request, Limits[each], Sizes, chosen);
            isRight = IsRight(state, model, command.Request, result, session)
                || (RefusedWrite.Is(command) && ClerkRefusals.IsRefusal(result.Refusal) && Refusals.MayLackDisk);
        }

        if (!isRight)
            Fail(ClerkRefusals.IsRefusal(result.Refusal) ? ClerkRefusals.Property : Property,
                $"a server runs {CallText.Short(request)} at revision {state.Revision} and gets "
                + CallText.Difference(CallText.Of(result), CallText.Of(model!.Result))
                + (Limits[0].MaxStoreBytes > 0 ? $", with {model.State.Bytes} bytes of data" : ""));
        session.Results[command.RequestId.Value] = result;
        _writes.TryAdd(request, []);
        // The servers write their own keys without a client.
        var isOwn = RequestRules.IsInternal(command.Request.Key.Span);
        var write = new CommittedWrite(result, Renewed(result)) { Position = _states.Count, IsClaimed = isOwn };
        _writes[request].Add(write);
        return result.Status == KvStatus.Ok ? model!.State : state;
    }

    private bool IsRight(
        StoreState before, RequestModel model, KvRequest write, in KvResult result, SessionModel.Session session)
    {
        // ClerkUsers judges this refusal, because the command does not name its user.
        if (result.Refusal?.Reason == KvReason.PermissionDenied)
            return true;
        if (ClerkRefusals.IsRefusal(result.Refusal))
            return Refusals.MayRefuse(write, before, model.State, session);
        return model.Allows(result)
            && !(result.Status == KvStatus.Ok && Refusals.MustRefuse(write, before, model.State));
    }

    private LeaseLife? Renewed(in KvResult result)
    {
        if (result.Leases is not [var lease])
            return null;
        _leases.TryAdd(lease.Id, new LeaseLife(lease.Id, lease.Ttl));
        _leases[lease.Id].CommittedAt = _world.Now;
        return _leases[lease.Id];
    }

    private void EndLeases(bool hasExpired)
    {
        foreach (var lease in _leases.Values.Where(lease => !Present.Leases.ContainsKey(lease.Id)).ToArray())
        {
            _leases.Remove(lease.Id);
            (lease.EndedAt, lease.HasExpired) = (_world.Now, hasExpired);
            CheckExpiry(lease);
            LeaseEnded?.Invoke(lease);
        }
    }
}

/// <summary>A write that has run.</summary>
/// <param name="Result">Its result, which the model has confirmed.</param>
/// <param name="Lease">The lease that it has granted or renewed.</param>
internal sealed record CommittedWrite(KvResult Result, LeaseLife? Lease)
{
    /// <summary>The number of commands up to and including it.</summary>
    public int Position { get; set; }

    /// <summary>Whether a call has got this result.</summary>
    public bool IsClaimed { get; set; }
}
