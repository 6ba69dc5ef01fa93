using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>Turns the calls of a run into what must have happened, and what may have happened.</summary>
internal sealed class Evidence
{
    private readonly StoreRules _rules;
    private readonly SeedConfiguration _configuration;
    private readonly long _firstRevision;

    /// <summary>When a client first saw each revision or a later one, from the first revision on.</summary>
    private readonly List<long> _seenTicks = [];

    /// <summary>The revisions that each member has shown from its own state.</summary>
    private readonly ILookup<int, (long Ticks, long Revision)> _shown;

    /// <summary>When each answered renewal of a lease was sent and answered.</summary>
    private readonly ILookup<long, (long From, long Until)> _renewals;

    /// <summary>The grants that name an id, and may have succeeded.</summary>
    private readonly ILookup<long, Exchange> _namedGrants;

    /// <summary>When each run of a server has answered ranges.</summary>
    private readonly ILookup<object?, long> _ranges;

    /// <summary>When each token was asked for. Others are from before a restore, which may have ended them.</summary>
    private readonly ILookup<string, long> _tokens;

    public Evidence(
        IReadOnlyList<Exchange> calls, StoreRules rules, SeedConfiguration configuration, long firstRevision)
    {
        (_rules, _configuration) = (rules, configuration);
        _firstRevision = firstRevision;
        _tokens = calls.Where(call => call.Response is AuthenticateResponse)
            .ToLookup(call => ((AuthenticateResponse)call.Response!).Token, call => call.CalledTicks);
        _shown = calls.Where(call => configuration.Etcd!.Mix.Users > 0 && call.Request is RangeRequest or WatchRequest)
            .SelectMany(call => call.Responses.Select(response => (call.Server, response)))
            .ToLookup(each => each.Server, each => (each.response.Ticks, each.response.Message.Header.Revision));
        _ranges = calls.Where(call => call.Response is RangeResponse)
            .ToLookup(call => call.Process, call => call.EndedTicks);
        _renewals = calls.Where(call => call.Request is LeaseKeepAliveRequest)
            .SelectMany(call => call.Requests.Zip(call.Responses)).ToLookup(
                pair => ((LeaseKeepAliveRequest)pair.First.Message).ID, pair => (pair.First.Ticks, pair.Second.Ticks));
        _namedGrants = calls.Where(call => call.Request is LeaseGrantRequest { ID: not 0 })
            .Where(call => call.IsUnknown || call.Error is null)
            .ToLookup(call => ((LeaseGrantRequest)call.Request).ID);
        foreach (var call in calls.Where(call => !call.WasNotBegun || call.Responses.Count > 0))
            Add(call);
        for (var revision = _seenTicks.Count - 2; revision >= 0; revision--)
            _seenTicks[revision] = Math.Min(_seenTicks[revision], _seenTicks[revision + 1]);
        Facts = [.. Facts.OrderBy(fact => fact.FromTicks)];
    }

    /// <summary>The facts, in the order of their requests.</summary>
    public List<Fact> Facts { get; } = [];

    /// <summary>The possibilities, in the order of their calls.</summary>
    public List<Possibility> Possibilities { get; } = [];

    /// <summary>The leases whose grants are known. No other call can have got them from the server.</summary>
    public HashSet<long> ClaimedLeases { get; } = [];

    /// <summary>The time to live of each lease that a client has asked about.</summary>
    public Dictionary<long, long> GrantedTtls { get; } = [];

    /// <summary>For each lease that a client has asked about or listed, the start of the last such call.</summary>
    public Dictionary<long, long> AliveTicks { get; } = [];

    /// <summary>The highest revision that a client has seen.</summary>
    public long LastRevision => _firstRevision + _seenTicks.Count - 1;

    /// <summary>The time by which a revision existed.</summary>
    public long SeenTicks(long revision) =>
        revision <= LastRevision ? _seenTicks[(int)(revision - _firstRevision)] : long.MaxValue;

    /// <summary>Whether a renewal overlaps a grant of its id. Then the present lease may end without it.</summary>
    public bool MayRenewNextLease(Fact fact) => fact.Renews != 0 && _namedGrants[fact.Renews].Any(
        grant => grant.CalledTicks <= fact.UntilTicks && (grant.IsUnknown || grant.EndedTicks >= fact.FromTicks));

    /// <summary>A request that reads a line, and puts the caller's key on a lease.</summary>
    private static TxnRequest ForJoining(Line line, long lease) => new()
    {
        Success =
        {
            new RequestOp { RequestRange = line.Range },
            new RequestOp { RequestPut = new PutRequest { Key = line.KeyOf(line.Lease), Lease = lease } },
        },
    };

    /// <summary>A request that needs the same permissions; null if the model cannot tell.</summary>
    private IMessage? ForPermissions(Exchange call) => call.Request switch
    {
        // A member that has answered a range knows the users. Before that, it goes by its own copy.
        StatusRequest or MemberListRequest when _configuration.Etcd!.Limits.HasEtcdFlags
            && _ranges[call.Process].Any(ticks => ticks < call.CalledTicks) => call.Request,
        LeaderRequest ask => Line.Named(ask.Name).Range,
        UnlockRequest unlock => new DeleteRangeRequest { Key = unlock.Key },
        ResignRequest { Leader: { } leader } => new DeleteRangeRequest { Key = leader.Key, PrevKv = true },
        ProclaimRequest { Leader: { } leader } =>
            new PutRequest { Key = leader.Key, Lease = leader.Lease, PrevKv = true },
        var request when Line.Of(request) is { } line => ForJoining(line, line.Lease),
        MemberAddRequest or MemberRemoveRequest or MemberUpdateRequest or MemberPromoteRequest or HashRequest
            or HashKVRequest or DefragmentRequest or MoveLeaderRequest or SnapshotRequest => new AuthUserListRequest(),
        ResignRequest or ProclaimRequest or AuthenticateRequest => null,
        var request => StoreRules.Knows(request) ? request : null,
    };

    private void Add(Exchange call)
    {
        foreach (var (ticks, response) in call.Responses)
            See(response.Header.Revision, ticks);
        if (call.Request is LeaseGrantRequest { ID: not 0 } named)
            ClaimedLeases.Add(named.ID);
        if (call.Response is LeaseTimeToLiveResponse { GrantedTTL: > 0 } lease)
        {
            GrantedTtls[lease.ID] = lease.GrantedTTL;
            AliveTicks[lease.ID] = call.CalledTicks;
        }

        if (call.Response is LeaseLeasesResponse list)
        {
            foreach (var listed in list.Leases)
                AliveTicks[listed.ID] = Math.Max(AliveTicks.GetValueOrDefault(listed.ID), call.CalledTicks);
        }

        if (SnapshotUsersFact.Of(call) is { } snapshot)
            Facts.Add(snapshot);
        if (MethodPaths.IsStream(call.Path))
        {
            AddStream(call);
            return;
        }

        // A caller without a login and a new user without a name get the same error.
        var isNameless = call.Request is AuthUserAddRequest { Name: "" };
        var refusal = PermissionFact.RefusalIn(call.Error?.Text);
        if (call.IsRefused || (isNameless && refusal == EtcdError.UserEmpty.Text))
            return;
        if (!call.IsUnknown && ForPermissions(call) is { } request)
            AddPermission(call, new Timed(call.CalledTicks, request), refusal, call.EndedTicks);
        // The permission may end after the server has granted the lease of a lock, or while the call waits in line.
        if (refusal is not null && Line.Of(call.Request) is { } joined)
            AddWritesOfRefused(call, joined);
        if (refusal is not null || !StoreRules.Knows(call.Request) || IsOverLimit(call))
            return;
        if (call.LacksResponse)
        {
            Facts.Add(new AppliedFact(_rules, call));
            return;
        }

        Possibilities.AddRange(Possibility.Of(call));
        if (call.IsUnknown)
            return;
        if (Line.Of(call.Request) is { } line)
        {
            if (line.Lease == 0)
                ClaimedLeases.Add(line.LeaseOf(call));
            Facts.Add(new LockFact(call, line));
            return;
        }

        var asked = call.Requests[0];
        if (call.Request is LeaseGrantRequest { ID: 0 } grant)
        {
            // The model needs an id even for a grant that fails.
            var id = call.Response is LeaseGrantResponse { ID: not 0 } granted ? granted.ID : -1;
            ClaimedLeases.Add(id);
            asked = asked with { Message = new LeaseGrantRequest { ID = id, TTL = grant.TTL } };
        }

        Facts.Add(new AnswerFact(_rules, call, asked, new Answer(call.Response, call.Error), call.EndedTicks)
        {
            OverlapsRenewal = call.Request is LeaseTimeToLiveRequest { ID: var asksFor } && _renewals[asksFor]
                .Any(renewal => renewal.From <= call.EndedTicks && renewal.Until >= call.CalledTicks),
        });
    }

    /// <summary>A refused Lock or Campaign has written only if its user had the permission at first.</summary>
    private void AddWritesOfRefused(Exchange call, Line line)
    {
        var request = new Timed(call.CalledTicks, ForJoining(line, lease: 0));
        var permitted = new PermissionFact(call, request, refusal: null, call.EndedTicks, KnownRevision(call, request));
        Possibilities.AddRange(Possibility.Of(call).Select(write => write with { Needs = permitted }));
    }

    private void AddStream(Exchange call)
    {
        if (call.Request is LeaseKeepAliveRequest)
        {
            foreach (var (request, (ticks, response)) in call.Requests.Zip(call.Responses))
                Facts.Add(new AnswerFact(_rules, call, request, new Answer(response, null), ticks));
        }
        else if (call.Request is WatchRequest)
        {
            if (_configuration.Etcd!.Mix.Users > 0)
                Facts.AddRange(WatchPermissionFact.Of(call));
            if (call is { IsUnknown: false, Request: WatchRequest { CreateRequest: { } opening } }
                && PermissionFact.RefusalIn(call.Error?.Text) is { } ending)
                AddPermission(call, new Timed(call.CalledTicks, opening), ending, call.EndedTicks);
            var requests = call.Requests.Where(request => request.Message is WatchRequest { CreateRequest: not null });
            var answers = call.Responses.Where(response => response.Message is WatchResponse { Created: true });
            foreach (var (request, (ticks, response)) in requests.Zip(answers))
            {
                var refusal = PermissionFact.RefusalIn(((WatchResponse)response).CancelReason);
                if (refusal is not null || !((WatchResponse)response).Canceled)
                {
                    var create = ((WatchRequest)request.Message).CreateRequest;
                    AddPermission(call, request with { Message = create }, refusal, ticks);
                }
            }
        }
        else if (call.Responses is [var first, ..])
        {
            AddPermission(call, new Timed(call.CalledTicks, ForPermissions(call)!), null, first.Ticks);
            if (_configuration.Etcd!.Mix.Users > 0)
                Facts.AddRange(WatchPermissionFact.OfObserver(call));
        }
    }

    private void AddPermission(Exchange call, Timed request, string? refusal, long untilTicks)
    {
        var ttl = _configuration.Etcd!.Limits.TokenTtl;
        var isOldToken = call.Login?.Token is { } token && _tokens[token].All(asked => untilTicks - asked >= ttl.Ticks);
        // A token ends by the wall clock, which may jump. A malformed request may be refused for either reason.
        if ((refusal is null && _configuration.Etcd.Mix.Users == 0)
            || (refusal == EtcdError.InvalidToken.Text && (isOldToken || _configuration.Faults.ClockFaults))
            || _rules.IsMalformed(request.Message))
            return;
        Facts.Add(new PermissionFact(call, request, refusal, untilTicks, KnownRevision(call, request)));
    }

    /// <summary>
    /// A revision whose users the member knew when it judged a request. It checks a read again when it has the result,
    /// so it knew the revision of that, too.
    /// </summary>
    private long KnownRevision(Exchange call, Timed request)
    {
        var before = _shown[call.Server].Where(shown => shown.Ticks <= request.Ticks)
            .Select(shown => shown.Revision).DefaultIfEmpty().Max();
        var isRead = call.Request is RangeRequest || (call.Request is TxnRequest && EtcdModel.IsReadOnly(call.Request));
        return isRead ? Math.Max(before, call.Response?.Header.Revision ?? 0) : before;
    }

    /// <summary>Whether a call has exceeded a limit that etcd does not have. It has changed nothing.</summary>
    private bool IsOverLimit(Exchange call) => call.Error == EtcdError.RequestTooLarge
        && KeyCalls.PartsOf(call.Request).OfType<PutRequest>()
            .Any(put => put.Value.Length > _configuration.Storage.Limits.MaxValueBytes);

    private void See(long revision, long ticks)
    {
        var place = revision - _firstRevision;
        // No run has so many revisions. The fact of this answer fails.
        if (place is < 0 or > 1_000_000)
            return;
        while (_seenTicks.Count <= place)
            _seenTicks.Add(long.MaxValue);
        _seenTicks[(int)place] = Math.Min(_seenTicks[(int)place], ticks);
    }
}
