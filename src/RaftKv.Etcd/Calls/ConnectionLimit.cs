using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Limits the connections of the etcd port. Beyond the limit, <see cref="SpareConnections"/> serve health checks and
/// administrators, and tell other clients why they are refused. Any thread may use it.
/// </summary>
/// <param name="options">The options of the port.</param>
/// <param name="highestHandle">See <see cref="Platform.NodePlatform.HighestHandle"/>.</param>
/// <param name="memory">The node's account.</param>
/// <param name="log">Gets the refusals.</param>
internal sealed class ConnectionLimit(EtcdOptions options, int highestHandle, MemoryAccount memory, ILogger log)
{
    /// <summary>The memory of an idle connection with TLS, without its streams.</summary>
    public const int BytesPerConnection = 36 * 1024;

    /// <summary>The handles below the highest that stay for the connections of other members.</summary>
    private const int HandlesForMembers = 32;

    private static readonly string[] _spareServices =
    [
        "/grpc.health.v1.Health/", "/etcdserverpb.Maintenance/", "/etcdserverpb.Cluster/", "/etcdserverpb.Auth/",
    ];

    private readonly ThrottledWarnings _warnings = new(log, TimeProvider.System, "Refused");
    private readonly SpareConnections _spares = new();
    private readonly Lock _gate = new();
    private int _open;

    /// <summary>The number of connections, without the spare ones.</summary>
    public int Count => Volatile.Read(ref _open);

    private string Full =>
        $"the etcd port {options.EndPoint} refuses connections: all {options.MaxConnections} are in use; raise "
        + "EtcdMaxConnections and the limit of open files, or let each program share one client";

    private string OutOfHandles =>
        $"the etcd port {options.EndPoint} refuses connections: nearly all file handles of this process are in use; "
        + "raise the limit of open files, or let each program share one client";

    /// <summary>Why the next client would be refused; <see langword="null"/> if there is room for it.</summary>
    public string? Fault() => Count >= options.MaxConnections ? Full : null;

    /// <summary>Gives a new connection a place, or a spare one.</summary>
    public void Admit(ConnectionContext connection)
    {
        if (TryTakeSlot(connection))
            return;
        connection.Features.Set(new Spare(connection));
        _spares.Add(connection, MaySpare(connection) ? SpareConnections.Most : 1);
    }

    /// <summary>Records that a request begins or ends.</summary>
    public void Use(IFeatureCollection request, bool isBusy)
    {
        if (request.Get<Spare>() is { HasSlot: false } spare)
            _spares.Use(spare.Connection.ConnectionId, isBusy);
    }

    /// <summary>
    /// Decides whether a call may run on its connection. A spare connection gets a place if one has become free.
    /// Otherwise it closes after the refusal, so that the client tries another member.
    /// </summary>
    /// <returns>The refusal; <see langword="null"/> if the call may run.</returns>
    public EtcdException? Refusal(IFeatureCollection request, Method method)
    {
        if (request.Get<Spare>() is not { HasSlot: false } spare)
            return null;
        var connection = spare.Connection;
        var reason = Fault() ?? OutOfHandles;
        lock (_gate)
        {
            if (spare.HasSlot || TryTakeSlot(connection))
            {
                spare.HasSlot = true;
                _spares.Remove(connection.ConnectionId);
                return null;
            }

            if (RunsOnSpare(method))
                return null;
            _warnings.Add($"{connection.RemoteEndPoint}", reason);
        }

        connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        return EtcdException.Of(GrpcStatus.Unavailable, reason);
    }

    private static bool RunsOnSpare(Method method) =>
        _spareServices.Any(service => method.Path.StartsWith(service, StringComparison.Ordinal));

    /// <summary>
    /// The application has files and sockets, too, so a count of connections does not protect the log. The system
    /// assigns the lowest free handle, so a high number means that few are left.
    /// </summary>
    private bool LeavesHandles(ConnectionContext connection, int handles) =>
        !OperatingSystem.IsLinux()
        || connection.Features.Get<IConnectionSocketFeature>()?.Socket is not { } socket
        || socket.SafeHandle.DangerousGetHandle() <= highestHandle - handles;

    private bool MaySpare(ConnectionContext connection) => LeavesHandles(connection, HandlesForMembers);

    private bool TryTakeSlot(ConnectionContext connection)
    {
        var hasHandles = LeavesHandles(connection, HandlesForMembers + SpareConnections.Most);
        lock (_gate)
        {
            if (Count >= options.MaxConnections || (!hasHandles && Count >= EtcdOptions.FewestConnections))
                return false;
            Interlocked.Increment(ref _open);
        }

        memory.Add(MemoryUse.Connections, BytesPerConnection);
        connection.ConnectionClosed.UnsafeRegister(_ => FreeSlot(), null);
        return true;
    }

    private void FreeSlot()
    {
        Interlocked.Decrement(ref _open);
        memory.Add(MemoryUse.Connections, -BytesPerConnection);
    }

    /// <summary>Marks a connection that came while the port was full.</summary>
    private sealed class Spare(ConnectionContext connection)
    {
        public ConnectionContext Connection => connection;

        public bool HasSlot { get; set; }
    }
}
