using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>A real server with its own state of the model. It compares each answer with the model's.</summary>
/// <param name="name">The server's name in a report.</param>
/// <param name="endpoint">Its address.</param>
/// <param name="predict">The model's step for this server; <see langword="null"/> if it does not get the call.</param>
internal sealed class ComparedServer(string name, string endpoint, Func<Situation, Step?> predict) : IAsyncDisposable
{
    /// <summary>A lease with less time could end during a seed, so it is revoked at once.</summary>
    private const long SafeTtl = 3600;

    private readonly Connection _connection = new(endpoint);
    private readonly Dictionary<string, (string Token, Caller Caller)> _logins = [];
    private readonly Dictionary<string, ComparedStream> _streams = [];
    private ResponseHeader? _firstHeader;

    public string Name => name;

    public EtcdState State { get; private set; } = EtcdState.Empty;

    /// <summary>The number of calls that this server has answered as predicted.</summary>
    public int Compared { get; private set; }

    /// <summary>Gives the keys in which the model finds this server's events.</summary>
    public Func<KeySpace, KeySpace> Watched { get; init; } = keys => keys;

    /// <summary>Whether the server cancels a watch when its permission ends.</summary>
    public bool CancelsDeniedWatches { get; init; }

    /// <summary>Changes each response before it is compared. A test of the comparison uses it.</summary>
    public Action<IMessage>? Tamper { get; set; }

    /// <summary>Whether the user has a token that is still good.</summary>
    public bool IsLoggedIn(string user) =>
        _logins.TryGetValue(user, out var login) && State.Accounts.Knows(login.Caller);

    /// <summary>Makes a call, and reads the events that it causes.</summary>
    /// <exception cref="InvalidDataException">The server differs from the model.</exception>
    public async Task CompareAsync(GeneratedCall call)
    {
        // A user who has never logged in sends a token that no server has made.
        (string? Token, Caller? Caller) login = call.User is null ? (null, null)
            : _logins.GetValueOrDefault(call.User, ("unknown.1", new Caller("")));
        var situation = new Situation(State, login.Caller, call.Request);
        foreach (var stream in call.Request is CompactionRequest ? _streams.Values.ToArray() : [])
            await stream.CancelSilentReplaysAsync(State);
        if (call.Request is WatchRequest watch)
            await WatchAsync(watch, situation, login.Token, call);
        else
            await CallAsync(situation, login.Token, call.Transport);
        await CatchUpAsync();
    }

    /// <summary>Checks that no stream has a response left.</summary>
    public async Task FinishAsync()
    {
        foreach (var stream in _streams.Values)
            await stream.FinishAsync(State);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var stream in _streams.Values)
            await stream.DisposeAsync();
        _connection.Dispose();
    }

    private async Task CatchUpAsync()
    {
        foreach (var stream in _streams.Values)
        {
            if (CancelsDeniedWatches)
                await stream.ReadDenialsAsync(State);
            await stream.CatchUpAsync(State.Keys, Watched);
        }
    }

    private async Task CallAsync(Situation situation, string? token, Transport transport)
    {
        // The model cannot know which lease a server chooses. It is told afterwards.
        var request = situation.Request;
        if (predict(Choosing(situation, long.MaxValue - 1)) is not { } step)
            return;
        if (step.Answer == Answer.Waits)
        {
            await WaitInLineAsync(situation, step.State, transport);
            return;
        }

        var actual = Received(await _connection.CallAsync(request, token, transport));
        if (request is LeaseGrantRequest { ID: 0 } && actual.Response is LeaseGrantResponse { ID: > 0 } chosen)
            step = predict(Choosing(situation, chosen.ID))!.Value;
        State = step.State;
        if (actual.Response is AuthenticateResponse { Token: var granted } && request is AuthenticateRequest login)
            _logins[login.Name] = (granted, new Caller(login.Name, State.Accounts.Revision));
        if (actual.Response is LeaseGrantResponse lease
            && (lease.TTL < SafeTtl || request is LeaseGrantRequest { ID: 0 }))
        {
            await _connection.CallAsync(new LeaseRevokeRequest { ID = lease.ID }, token);
            State = State with { Keys = State.Keys.Revoke(lease.ID) };
        }

        Mismatch.Check(step.Answer, actual);
        Compared++;
        if (request is LeaderRequest leader && actual.Error is null)
            Mismatch.Check(step.Answer, Received(await _connection.ObserveAsync(leader, token)));

        static Situation Choosing(Situation situation, long id) =>
            situation.Request is LeaseGrantRequest { ID: 0 } grant
                ? situation with { Request = new LeaseGrantRequest(grant) { ID = id } } : situation;
    }

    /// <summary>Makes a call that must wait for a lock, and deletes the keys of the others one by one.</summary>
    private async Task WaitInLineAsync(Situation call, EtcdState joined, Transport transport)
    {
        // Only a new key shows that the call has arrived, and the deletions have no token.
        var revision = joined.Keys.Revision;
        if (State.Accounts.IsEnabled || revision == State.Keys.Revision
            || joined.Keys.EventsAt(revision) is not [{ Kv: { Version: 1 } own }])
        {
            return;
        }

        var waiting = _connection.CallAsync(call.Request, token: null, transport);
        await Eventually.HoldsAsync("the caller's key exists", async () => waiting.IsCompleted
            || (await _connection.CallAsync(new RangeRequest { Key = own.Key }, token: null)).Response
                is RangeResponse { Count: 1 });
        State = joined;
        var name = (call.Request as LockRequest)?.Name ?? ((CampaignRequest)call.Request).Name;
        while (new Situation(State, null, new LeaderRequest { Name = name }).Step().Answer.Response
            is LeaderResponse { Kv.Key: var first } && first != own.Key)
        {
            await CatchUpAsync();
            if (waiting.IsCompleted)
                throw Mismatch.Of(Answer.Waits, await waiting);
            await CallAsync(new Situation(State, null, new UnlockRequest { Key = first }), token: null, transport);
        }

        // The header of a campaign has the revision at which it has joined.
        var expected = (call with { State = State }).Step().Answer;
        expected = expected.Response is CampaignResponse elected ? Answer.Of(elected, revision) : expected;
        Mismatch.Check(expected, Received(await waiting));
        Compared++;
    }

    private async Task WatchAsync(WatchRequest request, Situation situation, string? token, GeneratedCall call)
    {
        if (predict(situation) is null)
            return;

        if (call.Transport != Transport.Grpc)
        {
            // A stream by JSON has one request here, and ends when its replay is over.
            await using var answers = _connection.PostAsync(request, token, call.Transport).GetAsyncEnumerator();
            var once = new ComparedStream(
                situation.Caller, _ => default, async () => Received(
                    await answers.MoveNextAsync() ? answers.Current : Answer.Waits), () => default);
            Compared += await once.AskAsync(request, State) ? 1 : 0;
            await once.CatchUpAsync(State.Keys, Watched);
            return;
        }

        // A stream keeps the token with which it was opened, until it has many watches.
        if (_streams.TryGetValue(call.User ?? "", out var stream) && stream.IsUsedUp)
        {
            _streams.Remove(call.User ?? "");
            await stream.FinishAsync(State);
            await stream.DisposeAsync();
            stream = null;
        }

        stream ??= _streams[call.User ?? ""] = await OpenAsync(situation.Caller, token);
        if (predict(situation with { Caller = stream.Caller }) is not null && await stream.AskAsync(request, State))
            Compared++;
    }

    private async Task<ComparedStream> OpenAsync(Caller? caller, string? token)
    {
        var stream = await _connection.OpenWatchAsync(token);
        return new ComparedStream(caller, stream.WriteAsync, ReadAsync, CloseAsync);

        async Task<Answer> ReadAsync() => Received(new Answer(await stream.ReadAsync(), null));

        // etcd sends no headers before its first response, and disposing waits for them.
        ValueTask CloseAsync() => stream.Begun.IsCompletedSuccessfully ? stream.DisposeAsync() : default;
    }

    /// <summary>Checks the part of a header that the model leaves to the server: it is set, and it stays.</summary>
    private Answer Received(Answer answer)
    {
        if (answer.Response is not { } response)
            return answer;

        Tamper?.Invoke(response);
        var header = (ResponseHeader?)response.Descriptor.Fields[1].Accessor.GetValue(response);
        _firstHeader ??= header;
        return header is { ClusterId: not 0, MemberId: not 0, RaftTerm: not 0 }
            && (header.ClusterId, header.MemberId) == (_firstHeader!.ClusterId, _firstHeader.MemberId)
            && header.RaftTerm >= _firstHeader.RaftTerm
                ? answer : throw Mismatch.Of($"a header like {_firstHeader}", answer);
    }
}
