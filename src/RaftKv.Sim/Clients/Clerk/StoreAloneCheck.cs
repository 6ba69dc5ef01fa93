using System.Buffers;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Compares a store without a cluster with the model. Its limits are tight, and its leases and sessions end within a
/// few commands. A copy gets the commands without their encoding, and begins again from each snapshot.
/// </summary>
internal sealed class StoreAloneCheck
{
    private readonly Scheduler _scheduler;
    private readonly RequestDraws _draw;
    private readonly DamagedEncodings _damage;
    private readonly StoreOracle _oracle;
    private readonly KvLimits _limits;
    private readonly KvStateMachine _store;
    private readonly KvStateMachine _copy;
    private readonly List<KvCommand> _log = [];
    private readonly List<byte[]> _snapshots = [];
    private readonly ClientId[] _clients = new ClientId[3];

    public StoreAloneCheck(SimWorld world, SeedConfiguration seed)
    {
        var choose = world.Decisions.Stream(Lanes.Cluster.StoreAlone);
        var settings = OperationSettings.DrawForStoreAlone(seed, choose);
        var model = new CheckedStore(world, settings);
        _scheduler = world.Scheduler;
        _draw = new RequestDraws(choose, settings, model, "d");
        _damage = new DamagedEncodings(choose);
        _oracle = model.Oracle;
        _limits = settings.Storage.Limits;
        _store = new KvStateMachine(new() { Limits = _limits, Sizes = settings.Sizes, Store = settings.Storage.Store });
        _copy = new KvStateMachine(new() { Limits = _limits, Sizes = settings.Sizes, Store = 1 - seed.Storage.Store });
    }

    public void Run()
    {
        for (var steps = _draw.Any(0, 1, 10); steps > 0; steps--)
            Execute(_draw.Request());
        Apply(KvRequest.BeginHistory);
        _draw.DrawsAllKeys = _draw.OneIn(2);
        for (var steps = 40; steps > 0 && _scheduler.Failure is null; steps--)
        {
            if (_draw.OneIn(16))
                Snapshot();
            if (_draw.OneIn(20))
                ReadView();
            Execute(_draw.Request());
        }
    }

    private void Execute(KvRequest drawn)
    {
        CheckLimit(_draw.OneIn(2) ? drawn : _draw.Malformed());
        var request = _draw.DrawsAllKeys ? AllKeysRules.Hide(drawn) : drawn;
        // A replica also runs what is larger than it may read, and has the negative leases of etcd's clients.
        var problem = (_limits with { MaxTransactionBytes = 5_000 }).ForEtcd(hasEtcdRules: false).Problem(request);
        if (problem is not null || (request.NeedsHistory && !_store.HasHistory))
            return;
        if (RequestRules.Writes(request))
            Write(request);
        else if (_limits.Problem(request) is null)
            Read(request);
    }

    /// <summary>Raises one limit until a request just fits. It must be valid there, and invalid below.</summary>
    private void CheckLimit(KvRequest request)
    {
        var limited = _draw.Any<Func<int, KvLimits>>(
            most => _limits with { MaxKeyBytes = most }, most => _limits with { MaxTransactionOperations = most },
            most => _limits with { MaxValueBytes = most }, most => _limits with { MaxTransactionBytes = most });
        var least = 1;
        while (limited(least).Check.Of(request)?.Refusal is { } refusal && refusal.Limit == (ulong)least
            && refusal.Actual > refusal.Limit)
            least = (int)refusal.Actual;
        var limits = limited(least - _draw.Below(2));
        var isOfEtcd = _draw.OneIn(2) && RequestRules.Parts(request).All(part => part.Lease >= 0);
        var problem = (isOfEtcd ? limits.ForEtcd(hasEtcdRules: true) : limits).Problem(request);
        if (RequestRules.IsWellFormed(request, limits) != (problem is null))
            _oracle.Fail("invalid requests are rejected", $"{request} has the problem '{problem}' with {limits}");
    }

    private void Read(KvRequest request)
    {
        var answer = _draw.Any(_store, _copy).Query(request);
        var model = new RequestModel(_oracle.Present, request, _limits, _oracle.Sizes);
        if (!model.Allows(answer))
            Require($"the answer to {CallText.Of(request)}", CallText.Of(answer), CallText.Of(model.Result));
    }

    private void Write(KvRequest request)
    {
        var client = _draw.Below(_clients.Length);
        if (_draw.OneIn(6) && _store.HasHistory)
            Apply(KvRequest.ExpireLeases);
        if (!_store.State.Sessions.Contains(_clients[client]))
            _clients[client] = Apply(KvRequest.OpenSession).Session?.Client ?? new ClientId(1);
        if (_draw.OneIn(10))
            Apply(_draw.Any(KvRequest.KeepAlive, KvRequest.KeepAlive, KvRequest.CloseSession), _clients[client]);
        Apply(request, _clients[client]);
    }

    /// <summary>Some commands have the number of an earlier one, so they are retries or come too late.</summary>
    private KvResult Apply(KvRequest request, ClientId client = default)
    {
        var number = Math.Max(1, _log.Count - (_draw.OneIn(10) ? _draw.Below(4) : 0));
        var first = Math.Max(1, number - _draw.Any(0, 0, 1, 4));
        var command = new KvCommand(request, client, new((ulong)number), new((ulong)first)) { Limits = _limits };
        var hidesOwnWrites = request.Transaction?.MayReadOwnWritesAt(_store.Revision, []) == true;
        _log.Add(command with
        {
            TimeMs = Math.Max(0, _store.TimeMs + _draw.Any(-1, 0, 1, 1)),
            Parts = new CommandParts { HidesOwnWrites = hidesOwnWrites },
        });
        var index = new LogIndex(_log.Count);
        _scheduler.Record(null, TraceKind.Node, 0, 0, $"a store without a cluster runs {CallText.Of(request)}");
        var bytes = KvCommandCodec.Encode(_log[^1]);
        var original = _store.Apply(index, bytes);
        _oracle.Applied(index, _log[^1], original);
        var result = _copy.Apply(index, _log[^1]);
        Require("the result of the copy", CallText.Of(result), CallText.Of(original));
        var mayBeRetry = RequestRules.Writes(request)
            && request.Operation is not (KvOperation.OpenSession or KvOperation.KeepAlive or KvOperation.CloseSession);
        if (result.Status == KvStatus.Ok && !mayBeRetry)
            Require($"the revision of {request}", result.Revision, _store.Revision);
        if (client != default && result.Status is KvStatus.Ok or KvStatus.Rejected)
            Encodings.CheckStored(result);
        // Only a leader makes the commands without a client, and those that hide the internal keys.
        if (client != default && !_draw.DrawsAllKeys && _draw.OneIn(4))
            Encodings.Check(command, result);
        if (_draw.OneIn(4))
            _damage.Check(_log[^1]);
        Require("the version of a command", bytes[hidesOwnWrites ? 2 : 0], StoredFormats.VersionOf(request));
        Require("the hash of the copy", _copy.StateHash, _store.StateHash);
        CheckState();
        return result;
    }

    /// <summary>A later write would often heal a wrong value or a wrong list of keys before anybody reads it.</summary>
    private void CheckState()
    {
        if (!_store.HasHistory)
            return;
        Require(
            "the hash of a store without a cluster",
            _store.StateHash,
            StoredFormats.HashOf(_oracle.Present, _store.SessionsHash));
        var leases = _store.State.Leases;
        var leased = _store.State.Store.InKeyOrder().Count(entry => entry.Lease != 0);
        var listed = leases.All.Sum(lease => leases.Read(lease.Id, _store.TimeMs)[0].Keys.Count);
        Require("the number of keys that the leases list", listed, leased);
    }

    /// <summary>A view must keep its keys through later writes and compactions.</summary>
    private void ReadView()
    {
        var revision = _draw.OneIn(2) ? 0 : Math.Clamp(_draw.Revision(), _store.OldestRevision, _store.Revision);
        var range = _draw.Range().WithoutInternalKeys() with { Revision = revision };
        var expected = CallText.Of(_oracle.Present.In(range, revision));
        var position = revision == 0 ? _store.History.End : _store.History.FirstOf(revision + 1);
        var view = new KvView(_store.State, range, position);
        var items = new List<KvItem>();
        while (view.Read(mostItems: 1) is { } page)
        {
            items.AddRange(page);
            Execute(_draw.OneIn(4) ? KvRequest.Compact(_store.Revision) : _draw.Request());
        }

        Require($"a view of {range}", CallText.Of(items), expected);
    }

    /// <summary>Takes a snapshot while writes go on, and restores the copy from it.</summary>
    private void Snapshot()
    {
        var commands = _log.Count;
        var historyEnd = _store.History.End;
        var bytes = new ArrayBufferWriter<byte>();
        if (!_store.CanCutChanges || _draw.OneIn(3))
            _snapshots.Clear();
        using (var cut = _snapshots.Count > 0 ? _store.CutChanges() : _store.Cut())
        {
            while (cut.WriteNext(bytes))
            {
                if (_log.Count < commands + 6 && _draw.OneIn(3))
                    Execute(_draw.Request());
            }
        }

        Require("the first record that a snapshot keeps", Math.Min(_store.History.Kept, historyEnd), historyEnd);
        _snapshots.Add(bytes.WrittenSpan.ToArray());
        var restore = _copy.BeginRestore();
        foreach (var snapshot in _snapshots)
        {
            if (snapshot != _snapshots[0])
                restore.BeginChanges();
            restore.Read(snapshot);
        }

        restore.Complete();
        for (; commands < _log.Count; commands++)
            _copy.Apply(new LogIndex(commands + 1), _log[commands]);
        CheckSizes(_draw.Any(_store, _copy));
    }

    /// <summary>Quotas and compactions rely on these running counts.</summary>
    private void CheckSizes(KvStateMachine store)
    {
        var records = new List<HistoryRecord>();
        var history = store.History;
        for (var number = history.Existing(history.Start); number < history.End; number = history.After(number))
            records.Add(history.Read(number));
        var later = records.FindAll(record => record.Revision > store.OldestRevision);
        Require("the size of the history", store.SettledHistoryBytes, records.Sum(record => record.Bytes.Length));
        Require("its compactable part", store.CompactableBytes, later.Sum(record => record.Bytes.Length));
        if (store.SessionCount == _oracle.Sessions.Count)
            Require("the size of the store", store.MemoryBytes, _oracle.Present.Bytes + _oracle.Sessions.MostBytes);
    }

    private void Require<T>(string what, T found, T expected)
    {
        if (!EqualityComparer<T>.Default.Equals(found, expected))
            _oracle.Fail(StoreOracle.Property, $"{what} is {CallText.Difference($"{found}", $"{expected}")}");
    }
}
