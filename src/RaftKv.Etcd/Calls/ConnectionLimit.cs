using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using RaftKv.Rpc;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Limits the connections of the etcd port. Kestrel's own limit would tell neither the log nor the health check.
/// </summary>
internal sealed class ConnectionLimit(EtcdOptions options, ILogger log)
{
    private readonly ThrottledWarnings _warnings = new(log, TimeProvider.System, "Refused");
    private int _open;

    private string Full =>
        $"the etcd port {options.EndPoint} refuses connections: all {options.MaxConnections} are in use; raise "
        + "EtcdMaxConnections and the limit of open files, or let each program share one client";

    /// <summary>Why the next connection would be refused; <see langword="null"/> if there is room for it.</summary>
    public string? Fault() => Volatile.Read(ref _open) >= options.MaxConnections ? Full : null;

    /// <summary>Serves a connection if there is room for it.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate serve)
    {
        try
        {
            if (Interlocked.Increment(ref _open) <= options.MaxConnections)
            {
                await serve(connection);
                return;
            }

            lock (_warnings)
                _warnings.Add($"{connection.RemoteEndPoint}", Full);
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }
}
