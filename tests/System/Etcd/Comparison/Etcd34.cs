using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>
/// The calls that Debian's etcd 3.4 cannot confirm, mostly because 3.6 has corrected them. It does not get them. The
/// model follows the source of 3.6.14 there, and RaftKv is still compared with the model.
/// </summary>
internal static class Etcd34
{
    /// <summary>Go's sort keeps equal items in their order only up to this number.</summary>
    private const int LongestStableSort = 12;

    public static Step? Predict(Situation call)
    {
        var step = call.Step();
        return call.CrashesEtcd || SortsMany(call, step) || PermitsByChance(call)
            || IsCorrected(call, step.Answer.Error) ? null : step;
    }

    private static bool IsCorrected(Situation call, EtcdError? error) => call.Request switch
    {
        // 3.4 does not have these calls and fields.
        AuthStatusRequest or AuthUserAddRequest { HashedPassword: not "" } => true,
        AuthUserChangePasswordRequest change when change is { HashedPassword: not "" } or { Password: "" } => true,

        // 3.4 cannot pass a negative filter on from JSON.
        WatchRequest { CreateRequest: { } watch } when watch.Filters.Any(filter => filter < 0) => true,

        // 3.4 does not check these requests.
        _ when error == EtcdError.InvalidSortOption => true,
        WatchRequest { CreateRequest.StartRevision: < 0 } => true,
        AuthRoleGrantPermissionRequest when error == EtcdError.PermissionNotGiven => true,
        AuthRoleGrantPermissionRequest when error == EtcdError.InvalidManagement => true,

        // 3.4 looks at an old token while authentication is off, and at a login.
        _ when !call.State.Accounts.IsEnabled && call.Caller is not null => true,
        AuthenticateRequest => call.Caller is { } caller && !call.State.Accounts.Knows(caller),

        // 3.4 checks all puts of a transaction before its ranges.
        TxnRequest when error?.Code == EtcdError.OutOfRange =>
            call.Path.Any(part => part is PutRequest && KeyCalls.Apply(call.State.Keys, part).Answer.Error is not null),

        // 3.4 asks for too few permissions.
        CompactionRequest or LeaseKeepAliveRequest or LeaseLeasesRequest or LeaseTimeToLiveRequest =>
            Permissions.Refusal(call.State, call.Caller, call.Request) is not null,
        LeaseGrantRequest or LeaseRevokeRequest => error == EtcdError.UserEmpty,
        TxnRequest => (error == EtcdError.PermissionDenied || error == EtcdError.UserEmpty) && call.Parts.Skip(1)
            .Any(part => part is TxnRequest or PutRequest { PrevKv: true } or PutRequest { Lease: not 0 }),
        LockRequest take => IsDenied(call, take.Lease),
        CampaignRequest campaign => IsDenied(call, campaign.Lease),
        ProclaimRequest { Leader: { } leader } => IsDenied(call, leader.Lease),
        WatchRequest { CreateRequest: { } watch } => LosesDeletion(call.State.Keys, watch)
            || (KeySpace.IsOpen(watch.RangeEnd) && Permissions.Refusal(call.State, call.Caller, watch) is not null),

        // 3.4 does not show what root may do.
        AuthRoleGetRequest { Role: Accounts.Root } => error is null,
        _ => false,
    };

    private static bool IsDenied(Situation call, long lease) => EtcdError.PermissionDenied
        == Permissions.Refusal(call.State, call.Caller, new LeaseRevokeRequest { ID = lease });

    /// <summary>3.4 forgets the deletions of the compacted revision itself.</summary>
    private static bool LosesDeletion(KeySpace keys, WatchCreateRequest watch) =>
        watch.StartRevision > 0 && watch.StartRevision == keys.Compacted
        && keys.EventsAt(keys.Compacted).Any(change => change.Type == Event.Types.EventType.Delete);

    /// <summary>Whether a range that ends before its key is permitted depends on the shape of a tree in etcd.</summary>
    private static bool PermitsByChance(Situation call) =>
        call is { State.Accounts.IsEnabled: true, Caller.User: not Accounts.Root } && call.Parts.Any(part => part switch
        {
            RangeRequest range => !KeySpace.Covers(range.Key, range.RangeEnd, range.Key),
            DeleteRangeRequest range => !KeySpace.Covers(range.Key, range.RangeEnd, range.Key),
            Compare range => !KeySpace.Covers(range.Key, range.RangeEnd, range.Key),
            WatchRequest { CreateRequest: { } range } =>
                !KeySpace.Covers(Watches.FirstKey(range), range.RangeEnd, Watches.FirstKey(range)),
            _ => false,
        });

    private static bool SortsMany(Situation call, Step step) => step.Answer.Error is null && call.Request switch
    {
        AuthRoleGrantPermissionRequest grant => step.State.Accounts.Roles[grant.Name].Count > LongestStableSort,
        _ => call.Path.OfType<RangeRequest>().Any(range => range.SortTarget != RangeRequest.Types.SortTarget.Key
            && call.State.Keys.Count(range.Key, range.RangeEnd, range.Revision)
                + call.Path.Count(part => part is PutRequest) > LongestStableSort),
    };
}
