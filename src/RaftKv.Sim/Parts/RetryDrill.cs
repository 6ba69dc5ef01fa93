using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using static RaftKv.Sim.Parts.Rig;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives one operation of a Clerk any sequence of answers. Each attempt must go to the right server after the right
/// pause, and the operation must end with what its attempts have shown.
/// </summary>
internal sealed class RetryDrill
{
    private const int Operations = 20;

    private readonly Rig _rig;
    private readonly ClerkOptions _options;
    private readonly TimeSpan _began;
    private readonly Kind _kind;
    private readonly RpcOutcome? _usualOutcome;
    private readonly List<string> _known;
    private readonly List<ScriptedChannel> _channels = [];
    private readonly List<Attempt> _attempts = [];
    private readonly List<TimeSpan> _probes = [];
    private int _triesLeft;
    private TimeSpan _backoff;

    /// <summary>The time-out of the last attempt, if the deadline had not cut it short.</summary>
    private TimeSpan _patience;

    private RetryDrill(Rig rig)
    {
        _rig = rig;
        _began = rig.Now;
        _kind = rig.Any(Enum.GetValues<Kind>());
        _usualOutcome = rig.Any<RpcOutcome?>(null, null, null, RpcOutcome.NotSent, RpcOutcome.Refused);
        _known = [.. Enumerable.Range(1, 1 + rig.Below(3)).Select(number => $"n{number}")];
        _options = new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. _known],
            AttemptTimeout = Ms(rig.Any(200, 400)),
            OperationTimeout = Ms(rig.Any(30, 700, 1500)),
            MinBackoff = Ms(rig.Any(20, 50)),
            MaxBackoff = Ms(rig.Any(50, 300)),
        };
        _triesLeft = Round;
        _backoff = _options.MinBackoff;
    }

    private enum Kind { Read, ReadOfAny, Watch, Write, Transfer, ChangeOfMembers }

    private int Round => Math.Max(2, _known.Count);

    private TimeSpan Wait => _kind == Kind.Watch ? Ms(300) : TimeSpan.Zero;

    private TimeSpan Deadline => _began + _options.OperationTimeout + Wait;

    public static async Task RunAsync(Rig rig)
    {
        for (var operations = 0; operations < Operations; operations++)
            await new RetryDrill(rig).RunAsync();
    }

    private async Task RunAsync()
    {
        var clerk = new Clerk(_rig.Platform, _options, (_, address, _) => Open(address));
        _rig.Note($"a new Clerk with {_known.Count} endpoints begins a {_kind}");
        var ofAny = new ReadOptions { Servers = _options.Endpoints };
        var removal = new MembershipRequest([new(MemberChangeKind.Remove, new NodeId(2))], WhenSettled: false);
        var failure = await FailureOfAsync(() => _kind switch
        {
            Kind.Read => clerk.GetAsync("k").AsTask(),
            Kind.ReadOfAny => clerk.ReadAsync(KvRequest.Get("k"), ofAny).AsTask(),
            Kind.Watch => clerk.ReadEventsAsync(KvScan.Of("k"), 1, Wait).AsTask(),
            Kind.Write => clerk.PutAsync("k", "v").AsTask(),
            Kind.Transfer => clerk.TransferLeadershipAsync().AsTask(),
            _ => clerk.Administration.AdministerAsync(removal, default),
        });
        CheckEnd(failure);
        var retries = _attempts.SkipLast(1).Count(attempt => attempt.Status != KvStatus.Expired);
        _rig.Equal("the number of retries", clerk.Retries, (long)retries);
        var probes = _probes.Count;
        await _rig.SleepAsync(_options.AttemptTimeout * 2);
        _rig.Equal("the number of questions of an idle Clerk", _probes.Count, probes);
        await clerk.DisposeAsync();
        _rig.Require(_channels.TrueForAll(channel => channel.IsDisposed), "a disposed Clerk keeps a connection");
    }

    private ScriptedChannel Open(string address)
    {
        var isNeedless =
            _channels.Exists(channel => channel.Address == address && _options.Endpoints.Contains(address));
        _rig.Require(!isNeedless, $"the Clerk connects to its endpoint {address} again");
        _channels.Add(new(address, AnswerAsync) { IsOpen = _rig.OneIn(2), TimeToOpen = Ms(_rig.Any(0, 70, 900)) });
        return _channels[^1];
    }

    private async Task<RpcResult> AnswerAsync(ScriptedCall call)
    {
        var session = new KvSession(new ClientId((ulong)_attempts.Count + 1), TimeSpan.FromHours(1));
        if (call.Request is KvCommand { Operation: KvOperation.OpenSession or KvOperation.CloseSession })
            return RpcResult.Replied(new KvReply(new KvResult(KvStatus.Ok) { Session = session }));
        if (call.Request is StatusRequest)
            return AnswerProbe(call);

        CheckTimeout(call);
        if (_attempts is [.., var previous])
            CheckRetry(previous, call);
        var result = DrawResult($"problem {_attempts.Count}.");
        var duration = result.Outcome == RpcOutcome.TimedOut ? call.Timeout : Shorter(call.Timeout, Ms(_rig.Any(0, 9)));
        _attempts.Add(new Attempt(call, _rig.Now, _rig.Now + duration, result));
        await _rig.SleepAsync(duration);
        _rig.Note(_attempts[^1]);

        var mustAsk = _kind is Kind.Read or Kind.Write && _known.Count > 1
            && _attempts.Count == 1 && duration > (_options.AttemptTimeout / 10) + Ms(1);
        _rig.Require(!mustAsk || _probes.Count > 0, "the leader is silent, but the Clerk asks no other server");
        _known.AddRange([.. result.Reply?.Members?.Addresses.Except(_known) ?? []]);
        return result;
    }

    private RpcResult DrawResult(string text)
    {
        if (_usualOutcome is { } usual && !_rig.OneIn(8))
            return RpcResult.Failed(usual, text);
        if (_rig.OneIn(2))
            return RpcResult.Failed(_rig.Any(RpcOutcome.NotSent, RpcOutcome.Refused, RpcOutcome.Rejected,
                RpcOutcome.TimedOut, RpcOutcome.TimedOut, RpcOutcome.ConnectionLost), text);
        var status = _rig.OneIn(2) ? KvStatus.NotLeader : _rig.Any(Enum.GetValues<KvStatus>());
        if (status == KvStatus.Expired && _kind != Kind.Write)
            status = KvStatus.Busy;
        return RpcResult.Replied(status == KvStatus.NotLeader
            ? new KvReply(
                status, text, _rig.Any(null, "n1", "n4", "n5"), _rig.Any(null, new KvMembers(1, ["n1", "n4"])))
            : new KvReply(status, text));
    }

    /// <summary>The pause between two questions grows with the silence.</summary>
    private RpcResult AnswerProbe(ScriptedCall call)
    {
        var waiting = _attempts[^1];
        var last = _probes is [.., var asked] && asked > waiting.Began ? asked : waiting.Began;
        var pause = _rig.Now - last;
        var isDue = pause >= _options.AttemptTimeout / 10 && pause >= ((last - waiting.Began) / 4) - Ms(1);
        _rig.Require(
            isDue && _kind is Kind.Read or Kind.Write && call.Channel != waiting.Call.Channel,
            $"during a {_kind}, the Clerk asks {call.Channel.Address} for the leader after {pause}");
        _probes.Add(_rig.Now);
        return RpcResult.Failed(RpcOutcome.NotSent, "no status");
    }

    private void CheckTimeout(ScriptedCall call)
    {
        var whole = _options.AttemptTimeout;
        var toOpen = call.Channel.TimeToOpen == TimeSpan.Zero ? whole / 4 : Shorter(whole, call.Channel.TimeToOpen * 2);
        var waitLeft = Wait - Shorter(Wait, _rig.Now - _began);
        _patience = (call.Channel.IsOpen || _kind == Kind.ChangeOfMembers ? whole : toOpen) + waitLeft;
        _rig.Require(_rig.Now < Deadline && !IsRefused(), $"a {_kind} goes on after its end");
        _rig.Equal($"the time-out for a {_kind}", call.Timeout, Shorter(_patience, Deadline - _rig.Now));
        _rig.Equal("the wait in a request", (call.Request as KvCommand)?.Request.Time ?? waitLeft, waitLeft);
        var unknown = _channels.Count(channel => !channel.IsDisposed && !_known.Contains(channel.Address));
        _rig.Between("the number of connections to other servers", unknown, 0, 1);
    }

    private void CheckRetry(Attempt previous, ScriptedCall call)
    {
        var stays = previous.Status is KvStatus.Busy or KvStatus.Expired;
        var named = previous.Result.Reply?.LeaderAddress;
        var address = call.Channel.Address;
        var endpoints = _options.Endpoints;
        var expected = stays ? previous.Address
            : _kind == Kind.ReadOfAny ? endpoints[(_known.IndexOf(previous.Address) + 1) % endpoints.Count]
            : named is not null && named != previous.Address ? named
            : _known.Find(known => known == address);
        _rig.Equal($"the server after {previous}", address, expected);

        var lastRound = _attempts.TakeLast(_known.Count + 1).ToList();
        if (_kind != Kind.ReadOfAny && lastRound.Count(attempt => attempt.Status is null) > _known.Count)
            _rig.Require(!_known.Except(lastRound.Select(each => each.Address)).Any(), "a round leaves out a server");

        _triesLeft--;
        var pauses = stays || _triesLeft == 0;
        var longest = pauses ? _backoff : TimeSpan.Zero;
        _rig.Between($"the pause after {previous}", _rig.Now - previous.Ended, longest / 2, longest);
        if (!pauses)
            return;
        _triesLeft = Round;
        _backoff = Shorter(_backoff * 2, _options.MaxBackoff);
    }

    /// <summary>The last attempt at each server. One that the deadline has cut short says nothing.</summary>
    private List<Attempt> Problems() => _attempts is [var only]
        ? [only]
        : [.. _attempts.Where(attempt => attempt.Ended < Deadline).Reverse().DistinctBy(attempt => attempt.Address)];

    private bool IsRefused() => (_kind == Kind.ReadOfAny ? _options.Endpoints : _known).All(
        server => Problems().Exists(last => last.Address == server && last.Result.Outcome == RpcOutcome.Refused));

    private void CheckEnd(Exception? failure)
    {
        var last = _attempts[^1];
        var isInDoubt = _kind is Kind.Write or Kind.ChangeOfMembers && _attempts.Exists(attempt =>
            attempt.Status == KvStatus.Unknown
                || attempt.Result.Outcome is RpcOutcome.TimedOut or RpcOutcome.ConnectionLost);
        var expected = last.Status == KvStatus.Ok ? null
            : isInDoubt ? typeof(ClerkOutcomeUnknownException)
            : last.Status == KvStatus.Rejected ? typeof(KvRejectedException)
            : IsRefused() ? typeof(ClerkRefusedException)
            : typeof(ClerkUnavailableException);
        _rig.Equal($"the end of a {_kind} after {last}", failure?.GetType(), expected);
        var isSettled = last.Status is KvStatus.Ok or KvStatus.Rejected
            || (last.Status == KvStatus.Expired && isInDoubt);
        _rig.Equal("the time of the end", _rig.Now, isSettled || IsRefused() ? last.Ended : Deadline);
        if (failure is null)
            return;

        // The last attempt counts after all if it had its whole time, or has found the session expired.
        var mayCount = last.Ended == Deadline
            && (last.Call.Timeout == _patience || _kind == Kind.ChangeOfMembers || last.Status == KvStatus.Expired);
        foreach (var problem in isSettled ? [last] : mayCount ? [] : Problems())
            _rig.Says("the failure", failure.Message, problem.Result.Reason ?? problem.Result.Reply!.Detail!);
        if (failure is not ClerkUnavailableException || mayCount)
            return;
        var cause = Problems().Exists(problem => problem.Result.Outcome == RpcOutcome.Refused) ? "refused by some"
            : _attempts.TrueForAll(attempt => attempt.Result.Outcome == RpcOutcome.NotSent) ? "could not be sent"
            : "not answered";
        _rig.Says("the failure", failure.Message, cause);
    }

    private sealed record Attempt(ScriptedCall Call, TimeSpan Began, TimeSpan Ended, RpcResult Result)
    {
        public string Address => Call.Channel.Address;

        public KvStatus? Status => Result.Reply?.Status;

        public override string ToString() => $"an attempt at {Address} with {(object?)Status ?? Result.Outcome}";
    }
}
