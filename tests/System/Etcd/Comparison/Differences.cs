using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Scenarios.Etcd.Comparison;

/// <summary>
/// Every difference from etcd that RaftKv keeps on purpose. docs/etcd.md shows this table. A row that generated calls
/// can reach has a rule, which says exactly what RaftKv answers instead.
/// </summary>
internal static class Differences
{
    public static readonly Difference[] Table =
    [
        new("a change of users or roles", "takes no revision", "takes a revision without events")
        {
            Change = TakesRevision,
        },
        new("keys that begin with a zero byte, lease ids below 0, control characters in names, unknown compares",
            "accepted",
            "refused, even in a branch of a transaction that does not run. A put with a lease id below 0 "
            + "fails with \"requested lease not found\"") { Refusal = RefusedValue },
        new("a request over 1.5 MiB (`EtcdMaxRequestBytes`)", "refused if it writes",
            "refused. `MaxKeyBytes` and `MaxValueBytes` apply, too, if they differ from their defaults")
        {
            Change = (call, step) => call.Request.CalculateSize() > Situation.Model.MaxRequestBytes
                ? new Step(call.State, EtcdError.RequestTooLarge) : step,
        },
        new("a transaction", "128 in each list, 128 deep",
            "128 in each list (`EtcdMaxTransactionOperations`), 16 deep")
        {
            Refusal = call => Depth(call.Request) > 16 ? EtcdError.TooManyOperations : null,
        },
        new("a negative revision in a transaction", "\"compacted\"", "the present, as outside a transaction")
        {
            Rewrite = WithoutNegativeRevisions,
        },
        new("compaction", "on request or by a setting",
            "the same with `raftkv etcd`; `serve` also compacts beyond `MaxHistoryMegabytes`. "
            + "Revision 1 counts as compacted from the start")
        {
            Refusal = call => call.Request is CompactionRequest { Revision: 0 or 1 } ? EtcdError.Compacted : null,
        },
        new("events of the compacted revision", "have no `prev_kv`", "have it") { Watched = keys => keys.Compact(-1) },
        new("leases that expire at the same time", "take a revision each", "share one"),
        new("errors of `Lock` and `Election`", "have the code `Unknown`. A refused campaign can leave its key",
            "have the code that `KV` gives them, and leave no key") { Change = FailsCleanly },
        new("granting a role the same range again", "can keep the old permission beside the new one", "replaces it")
        {
            Change = ReplacesPermission,
        },
        new("`UserAdd` without `password`", "ignores `hashedPassword` and sets the empty password",
            "takes `hashedPassword`, and refuses what is no bcrypt hash. A hash may have a cost of at most 16")
        {
            Refusal = RefusedHash,
        },
        new("tokens of users", "end 5 minutes after the last use", "end after an hour, except in an open stream"),
        new("large ranges at the same time", "no limit",
            "\"too many requests\" beyond `EtcdRangeMegabytes`; one alone may take the "
            + "[free memory](operations.md#memory-and-disk)"
            + ". A call that has written says \"the request was applied\""),
        new("progress of idle watches", "every 10 minutes", "every 5 seconds"),
        new("renewing a lease", "in the leader's memory", "waits for a flush, which it shares with others"),
        new("backup", "`etcdctl snapshot save`",
            "[the same](#move-in-and-out), but without passwords of more than 72 bytes. "
            + "[`raftkv snapshot save`](operations.md#back-up-and-restore) keeps them"),
        new("`member add`", "adds a voter or a learner",
            "the same with [`raftkv etcd`](#etcds-command-line), for any number of learners. With `serve`, it "
            + "adds a learner: start it with `serve --join`, then call `member promote`. "
            + "`member list` names it `nodeN`, and shows it as started before it runs"),
        new("ids of members", "differ between clusters",
            "repeat in clusters of the same `ClusterId`, which all of `raftkv etcd` have"),
        new("the quota", "limits the file. A write that exceeds it can be applied and still fail",
            "limits keys, values and history, as [the memory](operations.md#how-much-memory-a-store-needs) "
            + "may do earlier. A refused write changes nothing. "
            + "`serve` raises NOSPACE only if `MaxHistoryMegabytes` is 0"),
        new("alarms", "NOSPACE lets nested puts through. CORRUPT stops leases from expiring",
            "NOSPACE refuses them, and leases expire"),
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

    /// <summary>The first value that is refused. RaftKv looks at all keys before any lease.</summary>
    private static EtcdError? RefusedValue(Situation call) => call.Parts.Select(part => part switch
    {
        Compare compare when !Enum.IsDefined(compare.Result) || !Enum.IsDefined(compare.Target) =>
            Invalid("etcdserver: invalid compare"),
        Compare { RangeEnd.IsEmpty: true } compare => Reserved(compare.Key),
        PutRequest put => Reserved(put.Key),
        DeleteRangeRequest { RangeEnd.IsEmpty: true } delete => Reserved(delete.Key),
        UnlockRequest unlock => Reserved(unlock.Key),
        ProclaimRequest { Leader: { } leader } => Reserved(leader.Key),
        ResignRequest { Leader: { } leader } => Reserved(leader.Key),
        AuthUserAddRequest add => Unprintable(add.Name),
        AuthRoleAddRequest add => Unprintable(add.Name),
        _ => null,
    }).Concat(call.Parts.Select(part => part switch
    {
        PutRequest { Lease: < 0 } => EtcdError.LeaseNotFound,
        LeaseGrantRequest { ID: < 0, TTL: <= 9_000_000_000 } =>
            Invalid("etcdserver: lease ids below 0 are not supported"),
        _ => null,
    })).FirstOrDefault(error => error is not null);

    private static EtcdError? Reserved(ByteString key) =>
        key.Span is [0, ..] ? Invalid("etcdserver: keys that begin with a zero byte are reserved") : null;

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
