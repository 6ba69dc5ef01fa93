using RaftKv.KeyValue;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// The failure of a call, as its client sees it. Clients compare the text as well as the code, so both are etcd's.
/// </summary>
internal sealed class EtcdException(GrpcStatus status, string message) : Exception(message)
{
    /// <summary>The status code.</summary>
    public GrpcStatus Status { get; } = status;

    /// <summary>Why the store has refused the call's request; <see langword="null"/> if it has not said so.</summary>
    public KvReason? Reason { get; private init; }

    /// <summary>Whether this is <see cref="Distrusted"/>.</summary>
    public bool IsDistrust { get; private init; }

    /// <summary>The same failure, with the store's reason for it.</summary>
    public EtcdException Because(KvReason? reason) => new(Status, Message) { Reason = reason };

    /// <summary>Creates an exception with etcd's prefix.</summary>
    public static EtcdException Of(GrpcStatus status, string message) => new(status, $"etcdserver: {message}");

    /// <summary>The member lacks the memory for the call now. Clients retry later.</summary>
    public static EtcdException TooManyRequests() => Of(GrpcStatus.ResourceExhausted, "too many requests");

    /// <summary>The caller lacks a permission.</summary>
    public static EtcdException Denied() => Of(GrpcStatus.PermissionDenied, "permission denied");

    /// <summary>The request is too large.</summary>
    public static EtcdException TooLarge() => Of(GrpcStatus.InvalidArgument, "request is too large");

    /// <summary>The server is stopping. Clients go to another one.</summary>
    public static EtcdException Stopped() => Of(GrpcStatus.Unavailable, "server stopped");

    /// <summary>This member knows no leader. Clients end their watches, and go to another one.</summary>
    public static EtcdException NoLeader() => Of(GrpcStatus.Unavailable, "no leader");

    /// <summary>
    /// This member cannot serve, and has done nothing for the call. The text is gRPC's for a call that was never sent,
    /// so etcd's Go client repeats even a write at the next member. It must never follow a proposal.
    /// </summary>
    public static EtcdException Elsewhere() => new(GrpcStatus.Unavailable, "there is no connection available");

    /// <summary>The port would refuse the connection's certificate by now. Clients connect again.</summary>
    public static EtcdException Distrusted() =>
        new(GrpcStatus.Unavailable, "etcdserver: the certificate of this connection is no longer trusted")
        {
            IsDistrust = true,
        };

    /// <summary>The client has left.</summary>
    public static EtcdException Cancelled() => new(GrpcStatus.Cancelled, "context canceled");

    /// <summary>No method has the path.</summary>
    public static EtcdException UnknownMethod(string path) => Unimplemented($"unknown method {path}");

    /// <summary>The server does not support the call.</summary>
    public static EtcdException Unimplemented(string what) => new(GrpcStatus.Unimplemented, what);
}
