using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>
/// Every difference from etcd that RaftKv keeps on purpose. docs/reference/etcd-differences.md shows this table.
/// A row that generated calls can reach has a rule, which says exactly what RaftKv answers instead.
/// </summary>
internal static class Differences
{
    public static readonly Difference[] Table =
    [
        new("a change of users or roles", "takes no revision",
            "takes a revision without events. Users are stored as a key, so each backup has them")
        {
            Change = TakesRevision,
        },
        new("keys that begin with `\\0raftkv/`", "accepted",
            "refused, and no range shows them. The users are stored there"),
        new("control characters in names, unknown compares", "accepted",
            "refused, even in a branch that does not run. Such a name could forge a line of a log")
        {
            Refusal = RefusedValue,
        },
        new("a request over `--max-request-bytes`", "refused if it writes",
            "always refused, before it takes memory. `MaxKeyBytes` and `MaxValueBytes` apply, too, if you change "
            + "them")
        {
            Change = (call, step) => call.Request.CalculateSize() > Situation.Model.MaxRequestBytes
                ? new Step(call.State, EtcdError.RequestTooLarge) : step,
        },
        new("nested transactions", "128 deep", "16 deep, so that no request can exhaust a member's stack")
        {
            Refusal = call => Depth(call.Request) > 16 ? EtcdError.TooManyOperations : null,
        },
        new("a negative revision in a transaction", "\"compacted\"", "the present, as outside a transaction")
        {
            Rewrite = WithoutNegativeRevisions,
        },
        new("compacting revision 1", "succeeds once", "\"compacted\", because there is nothing to free")
        {
            Refusal = call => call.Request is CompactionRequest { Revision: 0 or 1 } ? EtcdError.Compacted : null,
        },
        new(
            "events of the compacted revision", "have no `prev_kv`",
            "have it, so the watcher need not list again. Deletions lose it on "
            + "[`defrag`](limits.md#compaction-and-defrag)")
        {
            Watched = keys => keys.Compact(-1),
        },
        new("leases that expire at the same time", "take a revision each",
            "share one, so that even many of them expire on time"),
        new("errors of `Lock` and `Election`", "have the code `Unknown`. A refused campaign can leave its key",
            "have the code that `KV` gives them, and a refusal leaves no key. A timeout while the call creates its key "
            + "can leave that key, as in etcd")
        {
            Change = FailsCleanly,
        },
        new("granting a role the same range again", "can keep the old permission, too",
            "replaces it, so a right can be narrowed")
        {
            Change = ReplacesPermission,
        },
        new("`UserAdd` with only `hashedPassword`", "sets the empty password",
            "takes a bcrypt hash with a cost of at most 16")
        {
            Refusal = RefusedHash,
        },
        new("an unused auth token", "expires after 5 minutes",
            "expires after an hour, unless you set `--auth-token-ttl`. Some clients log in only once"),
        new("large ranges at the same time", "no limit",
            "\"too many requests\" beyond `EtcdRangeMegabytes`, so the member stays [within its "
            + "memory](limits.md#where-the-memory-goes). A call that has written says \"the request was"
            + " applied\""),
        new("a watch of many old events", "one response, which may exceed the client's limit",
            "responses of about 1 MiB, each with whole revisions"),
        new("a watch whose permission ends", "goes on",
            "[is cancelled](access.md#when-a-permission-ends)"),
        new("a member that runs, but has fallen behind", "keeps its watches and reads waiting",
            "ends its reads with `Unavailable`, and its watches if it does not advance or its lag keeps growing, so "
            + "that their clients [move to another member](health.md#a-members-condition)"),
        new("progress that a watch has not asked for", "never comes",
            "comes only to a watch that would otherwise be cancelled as compacted, just before its member ends the "
            + "stream. A member that is not current cannot know that. So it sends it in any store that was ever "
            + "compacted, and to each watch of one key from a given revision, which may wait for a lock. It has no "
            + "events, and in JSON an empty list of them. `etcdctl watch` prints it as `progress notify`"),
        new("a waiting `Lock` or `Campaign` whose member stops", "may lose its key",
            "keeps the key of the lease that it names, so the same call has the same place again"),
        new("progress of idle watches", "every 10 minutes",
            "every 5 seconds, unless you set the flag. A client that reconnects is rarely behind a compaction"),
        new("renewing a lease", "in the leader's memory",
            "waits for a flush, so the next leader knows of it. Renewals that reach a member together share one "
            + "entry of the Raft log. While a member gets many, one that is in no hurry waits up to 50 ms for others"),
        new("leases after an election", "begin their TTL again",
            "are extended by the time without a leader, and by at most an election timeout plus a tenth of their TTL "
            + "or a second, whichever is more"),
        new("`member add`", "one learner; refused in an unhealthy cluster",
            "any number of learners. A new member never counts before it has caught up, so adding one is always "
            + "safe"),
        new("peer URLs", "several, with or without TLS",
            "one for each member. All use TLS or none does, so no link stays open by mistake"),
        new("ids of members", "differ between clusters",
            "repeat in other clusters, and follow from the id that `raftkv` commands take"),
        new("the quota", "limits the file. A write that exceeds it can be applied and still fail",
            "limits keys, values and key history."
            + " [The memory](../operate/sizing.md#how-much-memory-a-store-needs) may set"
            + " a lower limit. A refused write changes nothing"),
        new("alarms",
            "NOSPACE lets nested puts through, except in the latest releases. CORRUPT stops leases from expiring",
            "NOSPACE refuses them, and leases expire, so locks stay safe"),
        new("a connection whose client certificate expires", "stays open",
            "is closed. Its streams end with `Unavailable`, so a client with a renewed certificate resumes them"),
        new("a failed precondition in JSON", "has the HTTP status 400 in newer versions", "has 412, as in etcd 3.4"),
        new("JSON over WebSocket", "serves streams, such as watches",
            "not served. Use gRPC, or a `POST` whose response stays open"),
        new("the response to a request in gzip", "is compressed, too",
            "is not compressed, which every gRPC client accepts"),
        new("the log", "is JSON by default", "is text, unless you [ask for JSON](health.md#logs)"),
        new("gRPC health without a leader", "SERVING", "NOT_SERVING, so that balancers choose another member"),
        new("the database file", "has a storage version, a hash and `Downgrade`",
            "there is none. A compaction frees the memory, and `HashKV` compares RaftKv's members only with each "
            + "other"),
    ];

    /// <summary>These errors come before a row's refusal, and have their own codes in Lock and Election.</summary>
    private static readonly EtcdError[] _earlier =
    [
        EtcdError.PermissionDenied, EtcdError.UserEmpty, EtcdError.InvalidToken, EtcdError.EmptyKey,
    ];

    /// <summary>RaftKv's step: the model's, changed by the rows that apply.</summary>
    public static Step? Predict(Situation call)
    {
        call = call with { Request = Table.Aggregate(call.Request, (request, row) => row.Rewrite(request)) };
        var step = call.Step();
        var refusals = Table.Select(row => row.Refusal(call)).OfType<EtcdError>().ToList();
        if (call.CrashesEtcd || refusals.Count > 1)
            return null;

        if (refusals is [var refusal] && RequestForm.Refusal(call.Request, Situation.Model.MaxOperations) is null
            && !_earlier.Any(error => error.Text == step.Answer.Error?.Text))
        {
            step = new Step(call.State, refusal);
        }

        return Table.Aggregate(step, (changed, row) => row.Change(call, changed));
    }

    /// <summary>The keys from which RaftKv's watches take their events.</summary>
    public static KeySpace Watched(KeySpace keys) => Table.Aggregate(keys, (seen, row) => row.Watched(seen));

    private static Step TakesRevision(Situation call, Step step)
    {
        if (step.State.Accounts == call.State.Accounts)
            return step;

        var keys = step.State.Keys.Skip();
        return new Step(step.State with { Keys = keys }, Answer.Of(step.Answer.Response!, keys.Revision));
    }

    /// <summary>The first value that is refused.</summary>
    private static EtcdError? RefusedValue(Situation call) => call.Parts.Select(part => part switch
    {
        Compare compare when !Enum.IsDefined(compare.Result) || !Enum.IsDefined(compare.Target) =>
            Invalid("etcdserver: invalid compare"),
        AuthUserAddRequest add => Unprintable(add.Name),
        AuthRoleAddRequest add => Unprintable(add.Name),
        _ => null,
    }).FirstOrDefault(error => error is not null);

    private static EtcdError? Unprintable(string name) =>
        name.Any(char.IsControl) ? Invalid("etcdserver: the name has a control character") : null;

    private static EtcdError? RefusedHash(Situation call) =>
        call.Request is AuthUserAddRequest { Password: "", HashedPassword: not "", Options: not { NoPassword: true } }
            ? Invalid("etcdserver: hashedPassword is no bcrypt hash in base64 with a cost of 4 to 16") : null;

    private static int Depth(IMessage? request) => request is not TxnRequest txn ? 0
        : 1 + txn.Success.Concat(txn.Failure).Select(inner => Depth(inner.RequestTxn)).DefaultIfEmpty().Max();

    private static IMessage WithoutNegativeRevisions(IMessage request)
    {
        var copy = request is TxnRequest txn ? txn.Clone() : null;
        foreach (var range in KeyCalls.PartsOf(copy).OfType<RangeRequest>())
            range.Revision = Math.Max(range.Revision, 0);
        return copy ?? request;
    }

    private static Step FailsCleanly(Situation call, Step step)
    {
        var error = step.Answer.Error;
        if (call.Request is CampaignRequest campaign
            && (call with { Request = new LeaderRequest { Name = campaign.Name } }).Step().Answer.Error is { } unread
            && unread != EtcdError.NobodyElected)
        {
            (step, error) = (step with { State = call.State }, unread);
        }

        return _earlier.Append(EtcdError.LeaseNotFound).FirstOrDefault(coded => coded.Text == error?.Text) is { } known
            ? step with { Answer = known } : step;
    }

    private static Step ReplacesPermission(Situation call, Step step) =>
        call.Request is not AuthRoleGrantPermissionRequest grant || step.Answer.Error is not null ? step : step with
        {
            State = step.State with { Accounts = step.State.Accounts.AfterReplacing(call.State.Accounts, grant) },
        };

    private static EtcdError Invalid(string text) => new(EtcdError.InvalidArgument, text);
}

/// <summary>A row of <see cref="Differences"/>.</summary>
internal sealed record Difference(string Matter, string Etcd, string RaftKv)
{
    /// <summary>Gives the request that etcd would answer as RaftKv answers this one.</summary>
    public Func<IMessage, IMessage> Rewrite { get; init; } = request => request;

    /// <summary>Gives the error with which RaftKv refuses a call that is well-formed and permitted.</summary>
    public Func<Situation, EtcdError?> Refusal { get; init; } = _ => null;

    /// <summary>Turns etcd's step into RaftKv's.</summary>
    public Func<Situation, Step, Step> Change { get; init; } = (_, step) => step;

    /// <summary>Gives the keys in which etcd would find the events that RaftKv finds in these.</summary>
    public Func<KeySpace, KeySpace> Watched { get; init; } = keys => keys;

    public override string ToString() => $"| {Matter} | {Etcd} | {RaftKv} |";
}
