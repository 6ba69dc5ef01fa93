using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using static RaftKv.Sim.Parts.Rig;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Plays the server for a Clerk that writes, rests and holds leases. The Clerk must renew in time and not more often,
/// give up what has ended, and refuse wrong arguments before it sends anything.
/// </summary>
internal sealed class SessionDrill(Rig rig)
{
    private const int MostPending = 3;

    private readonly TimeSpan _timeout = Ms(rig.Any(300, 900));

    /// <summary>The open sessions, and when each was used last.</summary>
    private readonly Dictionary<ClientId, TimeSpan> _sessions = [];

    /// <summary>When the Clerk has learned of the end of each other session.</summary>
    private readonly Dictionary<ClientId, TimeSpan> _ended = [];
    private readonly List<TimeSpan> _renewals = [];
    private readonly List<KvCommand> _unanswered = [];
    private ulong _opened;
    private bool _hasLease;
    private bool _ignoresRenewals;

    public async Task RunAsync()
    {
        var options = new ClerkOptions { ClusterId = "c", Endpoints = ["n1"], MaxPendingPerSession = MostPending };
        var clerk = new Clerk(rig.Platform, options, (_, address, _) => new ScriptedChannel(address, AnswerAsync));
        await RefuseArgumentsAsync(clerk);
        for (var steps = 0; steps < 8; steps++)
            await WriteAsync(clerk);
        await HoldLeaseAsync(clerk);
        await clerk.DisposeAsync();
        rig.Equal("the number of sessions of a disposed Clerk", _sessions.Count, 0);
        Func<Task>[] lateCalls =
        [
            () => clerk.GetAsync("k").AsTask(), () => clerk.GetMembersAsync().AsTask(),
            () => clerk.GetStatusAsync("n1").AsTask(),
        ];
        var late = await FailureOfAsync(rig.Any(lateCalls));
        rig.Require(late is ObjectDisposedException, $"a call of a disposed Clerk ends with '{late}'");
    }

    private async Task RefuseArgumentsAsync(Clerk clerk)
    {
        var get = KvRequest.Get("k");
        var part = rig.Any(KvRequest.Get(""), KvRequest.Scan(new() { Limit = -1 }), KvRequest.KeepAlive);
        KvRequest[] requests =
        [
            part, KvRequest.RevokeLease(-1), KvRequest.Transact(new([], [get], [part])),
            KvRequest.Transact(new([], [KvRequest.Compact(1)], [])), KvRequest.Transact(new([new("", "v")], [], [])),
        ];
        Func<Task>[] calls =
        [
            .. requests.Select(request => new Func<Task>(() => clerk.ExecuteAsync(request).AsTask())),
            () => clerk.ReadAsync(KvRequest.Delete("k"), new()).AsTask(),
            () => clerk.ReadAsync(get, new() { Servers = [] }).AsTask(),
            () => clerk.ReadAsync(get, new() { Servers = ["n1"], Consistency = ReadConsistency.Log }).AsTask(),
            () => clerk.GetLeaseAsync(0).AsTask(),
            () => clerk.ReadEventsAsync(new(), 0, default).AsTask(),
            () => clerk.TryLockAsync("").AsTask(),
            () => clerk.TryLockAsync("k", Ms(-2)).AsTask(),
            () => clerk.TransferLeadershipAsync(0).AsTask(),
            () => clerk.GetStatusAsync("n9").AsTask(),
            () => clerk.ReadSnapshotAsync("n9").FirstAsync().AsTask(),
        ];
        foreach (var (number, call) in calls.Index().Where(_ => rig.OneIn(3)))
        {
            var failure = await FailureOfAsync(call);
            rig.Require(failure is ArgumentException && _opened == 0, $"wrong call {number} ends with '{failure}'");
        }
    }

    private async Task WriteAsync(Clerk clerk)
    {
        var count = rig.Any(1, MostPending, MostPending + 1);
        var expected = _opened + (_sessions.Count == 0 ? 1UL : 0);
        foreach (var write in Enumerable.Range(0, count).Select(_ => clerk.PutAsync("k", "v").AsTask()).ToList())
            await write;
        if (count <= MostPending)
            rig.Equal("the number of opened sessions", _opened, expected);
        await rig.SleepAsync(_timeout * rig.Any(0.4, 0.5, 1.5));
        rig.Equal("the number of sessions of an idle Clerk", _sessions.Count, 1);
        if (!rig.OneIn(3))
            return;
        _sessions.Clear();
        await rig.SleepAsync(_timeout * rig.Below(2));
    }

    private async Task HoldLeaseAsync(Clerk clerk)
    {
        await clerk.PutAsync("k", "v");
        var time = _timeout * 2;
        var lease = await clerk.HoldLeaseAsync(time);
        await rig.SleepAsync(time * 1.1);
        rig.Equal("the time of the third renewal", _renewals.ElementAtOrDefault(3), _renewals[0] + time);
        if (rig.OneIn(3))
        {
            await lease.DisposeAsync();
            await rig.SleepAsync(time);
            rig.Require(!_hasLease && !lease.IsAlive && !lease.Lost.IsCancellationRequested, "a disposal goes wrong");
            rig.Equal("the number of renewals", _renewals.Count, 4);
            return;
        }

        _ignoresRenewals = rig.OneIn(2);
        _hasLease = false;
        var end = _renewals[^1] + (_ignoresRenewals ? time * 0.8 : time / 3);
        await rig.SleepAsync(end - rig.Now - Ms(1));
        rig.Require(lease.IsAlive && !lease.Lost.IsCancellationRequested, "a lease is given up early");
        await rig.SleepAsync(Ms(10));
        rig.Require(!lease.IsAlive && lease.Lost.IsCancellationRequested, "the loss of a lease is reported late");
    }

    private async Task<RpcResult> AnswerAsync(ScriptedCall call)
    {
        var command = (KvCommand)call.Request;
        rig.Note(command.Request);
        var result = command.Operation == KvOperation.OpenSession ? Open() : Execute(command);
        var isEarly = _unanswered.Exists(
            open => open.ClientId == command.ClientId && open.RequestId.Value < command.FirstUnacknowledged.Value);
        rig.Require(!isEarly, "a Clerk acknowledges a write that has no answer yet");
        if (command.Operation == KvOperation.Put)
            _unanswered.Add(command);
        await rig.SleepAsync(Ms(command.Operation == KvOperation.Put ? 5 : 1));
        _unanswered.Remove(command);
        if (result.Status == KvStatus.Expired)
            _ended.TryAdd(command.ClientId, rig.Now);
        return RpcResult.Replied(new KvReply(result));
    }

    private KvResult Open()
    {
        var client = new ClientId(++_opened);
        _sessions.Add(client, rig.Now);
        return new KvResult(KvStatus.Ok) { Session = new KvSession(client, _timeout) };
    }

    private KvResult Execute(KvCommand command)
    {
        var client = command.ClientId;
        rig.Require(rig.Now <= _ended.GetValueOrDefault(client, rig.Now), $"{command.Operation} uses an ended session");
        if (!_sessions.TryGetValue(client, out var usedAt))
            return new KvResult(KvStatus.Expired);
        if (command.Operation == KvOperation.KeepLease && _ignoresRenewals)
            return new KvResult(KvStatus.Busy);

        // A write that has no answer yet does not spare the keep-alive.
        var rest = rig.Now - usedAt;
        var least = command.Operation == KvOperation.KeepAlive && rest > Ms(5) ? _timeout / 3 : TimeSpan.Zero;
        rig.Between($"the rest before a {command.Operation}", rest, least, _timeout * 0.7);
        var pending = command.RequestId.Value - command.FirstUnacknowledged.Value + 1;
        rig.Between("the number of pending requests", pending, 1UL, (ulong)MostPending);
        _sessions[client] = rig.Now;
        if (command.Operation == KvOperation.CloseSession)
            _sessions.Remove(client);
        if (command.Operation is KvOperation.GrantLease or KvOperation.RevokeLease)
            _hasLease = command.Operation == KvOperation.GrantLease;
        if (command.Operation is KvOperation.GrantLease or KvOperation.KeepLease)
            _renewals.Add(rig.Now);
        return new KvResult(KvStatus.Ok) { Succeeded = _hasLease, Leases = [new KvLease(1, _timeout * 2)] };
    }
}
