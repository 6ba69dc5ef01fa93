using RaftKv.Client;
using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>Failures of calls. Clients compare the texts, so they are etcd's.</summary>
internal static class Failures
{
    public const string Compacted = "mvcc: required revision has been compacted";

    public static EtcdException EmptyKey() => EtcdException.Of(GrpcStatus.InvalidArgument, "key is not provided");

    public static EtcdException KeyNotFound() => EtcdException.Of(GrpcStatus.InvalidArgument, "key not found");

    public static EtcdException LeaseNotFound() => EtcdException.Of(GrpcStatus.NotFound, "requested lease not found");

    public static EtcdException TooManyOperations() =>
        EtcdException.Of(GrpcStatus.InvalidArgument, "too many operations in txn request");

    /// <summary>A write may have been applied.</summary>
    public static EtcdException TimedOut() => EtcdException.Of(GrpcStatus.Unavailable, "request timed out");

    public static EtcdException LeaderChanged() => EtcdException.Of(GrpcStatus.Unavailable, "leader changed");

    public static EtcdException MemberNotFound() => EtcdException.Of(GrpcStatus.NotFound, "member not found");

    /// <summary>Clients retry a promotion after this text, and give up after others.</summary>
    public static EtcdException LearnerNotInSync() => EtcdException.Of(
        GrpcStatus.FailedPrecondition, "can only promote a learner member which is in sync with leader");

    /// <summary>etcd sends this text without the code that its list of errors has for it.</summary>
    public static EtcdException NotEnoughMembers() =>
        EtcdException.Of(GrpcStatus.Unknown, "re-configuration failed due to not enough started members");

    /// <summary>The failure of a call whose request to the store has failed.</summary>
    /// <remarks>After "no leader", clients end their watches. So it must not stand for overload.</remarks>
    public static EtcdException Of(ClerkException failure, bool hasLeader) => failure switch
    {
        KvRejectedException refused => Of(refused).Because(refused.Refusal?.Reason),
        not ClerkOutcomeUnknownException when !hasLeader => EtcdException.NoLeader(),
        _ => TimedOut(),
    };

    private static EtcdException Of(KvRejectedException refused) => refused.Refusal?.Reason switch
    {
        KvReason.Compacted => EtcdException.Of(GrpcStatus.OutOfRange, Compacted),
        KvReason.FutureRevision =>
            EtcdException.Of(GrpcStatus.OutOfRange, "mvcc: required revision is a future revision"),
        KvReason.LeaseNotFound or KvReason.InvalidLeaseId => LeaseNotFound(),
        KvReason.PermissionDenied => EtcdException.Denied(),
        KvReason.LeaseExists => EtcdException.Of(GrpcStatus.FailedPrecondition, "lease already exists"),
        KvReason.KeyNotFound => KeyNotFound(),
        KvReason.StoreFull or KvReason.NoSpace =>
            EtcdException.Of(GrpcStatus.ResourceExhausted, "mvcc: database space exceeded"),
        KvReason.Corrupt => EtcdException.Of(GrpcStatus.DataLoss, "corrupt cluster"),
        KvReason.ValueTooLong or KvReason.ReadsTooMuch or KvReason.KeyTooLong or KvReason.PrefixTooLong
            or KvReason.RangeStartTooLong or KvReason.RangeEndTooLong or KvReason.TransactionTooLarge
            or KvReason.CommandTooLarge or KvReason.GivenValueTooLong => EtcdException.TooLarge(),
        KvReason.TooManyOperations or KvReason.NestedTooDeep => TooManyOperations(),
        KvReason.LearnerSilent => LearnerNotInSync(),
        null => EtcdException.Of(GrpcStatus.InvalidArgument, refused.Message),
        _ => EtcdException.Of(GrpcStatus.ResourceExhausted, refused.Message),
    };
}
