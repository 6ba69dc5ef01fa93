namespace RaftKv.Sim.Oracle;

/// <summary>An error of etcd: its gRPC status code and its text. Clients recognise errors by the text.</summary>
internal sealed record EtcdError(int Code, string Text)
{
    public const int Unknown = 2, InvalidArgument = 3, NotFound = 5, Denied = 7, FailedPrecondition = 9;
    public const int OutOfRange = 11, Unauthenticated = 16;

    public static readonly EtcdError
        EmptyKey = Of(InvalidArgument, "key is not provided"),
        KeyNotFound = Of(InvalidArgument, "key not found"),
        ValueProvided = Of(InvalidArgument, "value is provided"),
        LeaseProvided = Of(InvalidArgument, "lease is provided"),
        TooManyOperations = Of(InvalidArgument, "too many operations in txn request"),
        DuplicateKey = Of(InvalidArgument, "duplicate key given in txn request"),
        InvalidSortOption = Of(InvalidArgument, "invalid sort option"),
        InvalidCompare = Of(InvalidArgument, "invalid compare"),
        RequestTooLarge = Of(InvalidArgument, "request is too large"),
        Compacted = Of(OutOfRange, "mvcc: required revision has been compacted"),
        FutureRevision = Of(OutOfRange, "mvcc: required revision is a future revision"),
        LeaseNotFound = Of(NotFound, "requested lease not found"),
        LeaseExists = Of(FailedPrecondition, "lease already exists"),
        TtlTooLarge = Of(OutOfRange, "too large lease TTL"),
        NoRootUser = Of(FailedPrecondition, "root user does not exist"),
        NoRootRole = Of(FailedPrecondition, "root user does not have root role"),
        UserExists = Of(FailedPrecondition, "user name already exists"),
        UserEmpty = Of(InvalidArgument, "user name is empty"),
        UserNotFound = Of(FailedPrecondition, "user name not found"),
        RoleExists = Of(FailedPrecondition, "role name already exists"),
        RoleEmpty = Of(InvalidArgument, "role name is empty"),
        RoleNotFound = Of(FailedPrecondition, "role name not found"),
        RoleNotGranted = Of(FailedPrecondition, "role is not granted to the user"),
        PermissionNotGiven = Of(InvalidArgument, "permission not given"),
        PermissionNotGranted = Of(FailedPrecondition, "permission is not granted to the role"),
        PermissionDenied = Of(Denied, "permission denied"),
        LoginFailed = Of(InvalidArgument, "authentication failed, invalid user ID or password"),
        AuthNotEnabled = Of(FailedPrecondition, "authentication is not enabled"),
        InvalidToken = Of(Unauthenticated, "invalid auth token"),
        InvalidManagement = Of(InvalidArgument, "invalid auth management"),
        NotForLearner = Of(FailedPrecondition, "rpc not supported for learner"),
        NoPasswordUser = new(Unknown, "auth: authentication failed, password was given for no password user"),
        NoLeaderKey = new(Unknown, "\"leader\" field must be provided"),
        NotElected = new(Unknown, "election: not leader"),
        NobodyElected = new(Unknown, "election: no leader");

    public override string ToString() => $"error {Code}, {Text}";

    private static EtcdError Of(int code, string text) => new(code, "etcdserver: " + text);
}
