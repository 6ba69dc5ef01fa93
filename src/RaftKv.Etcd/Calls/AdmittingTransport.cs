using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Kestrel's sockets, with TCP's keep-alive and an admission. Each connection is admitted before the next one is
/// accepted, so a burst of them cannot use up the file handles.
/// </summary>
/// <param name="admit">Gets each new connection. It may close this one or another.</param>
/// <param name="socketMode">See <see cref="EtcdOptions.SocketMode"/>.</param>
internal sealed class AdmittingTransport(Action<ConnectionContext> admit, UnixFileMode? socketMode = null)
    : IConnectionListenerFactory
{
    // The connection of a client that has vanished ends a minute after its last packet.
    private const int IdleSeconds = 30;
    private const int ProbeSeconds = 10;
    private const int Probes = 3;

    /// <summary>Linux's <c>TCP_NOTSENT_LOWAT</c>, and the unsent bytes that it allows a socket.</summary>
    private const int UnsentOption = 25;
    private const int UnsentBytes = 128 * 1024;

    /// <summary>
    /// A flush completes, and its response leaves the account, while Kestrel may still hold so much of it. By default
    /// that is 64 KiB, which is more than the account has for a whole connection.
    /// </summary>
    private const int WriteBehindBytes = 16 * 1024;

    /// <summary>
    /// Kestrel reads so much of a request before its call can count or refuse it. By default that is a megabyte, with
    /// which a burst on a few hundred connections would fill a small heap.
    /// </summary>
    public static int ReadAheadBytes { get; } =
        (int)Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2048, 64 * 1024, 768 * 1024);

    private readonly SocketTransportFactory _sockets = new(
        Options.Create(
            new SocketTransportOptions { MaxReadBufferSize = ReadAheadBytes, MaxWriteBufferSize = WriteBehindBytes }),
        NullLoggerFactory.Instance);

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (endpoint is UnixDomainSocketEndPoint)
            DeleteStaleSocket($"{endpoint}");
        var listener = await _sockets.BindAsync(endpoint, cancellationToken);
        if (endpoint is UnixDomainSocketEndPoint && socketMode is { } mode && !OperatingSystem.IsWindows())
            File.SetUnixFileMode($"{endpoint}", mode);
        return new Listener(listener, admit);
    }

    /// <summary>A killed process leaves its socket file. A file with content is no socket, and stays.</summary>
    private static void DeleteStaleSocket(string path)
    {
        if (new FileInfo(path) is { Exists: true, Length: 0 } file)
            file.Delete();
    }

    private static void Configure(Socket socket)
    {
        try
        {
            // The options that a system is most likely to lack come last.
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, IdleSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, ProbeSeconds);
            // Otherwise a socket takes megabytes at once, and then nothing until a slow client seems stalled.
            if (OperatingSystem.IsLinux())
                socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, UnsentOption, BitConverter.GetBytes(UnsentBytes));
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            // The client has left, or the system lacks an option. An exception would end Kestrel's accept loop.
        }
    }

    private sealed class Listener(IConnectionListener sockets, Action<ConnectionContext> admit) : IConnectionListener
    {
        public EndPoint EndPoint => sockets.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            if (await sockets.AcceptAsync(cancellationToken) is not { } connection)
                return null;
            if (connection.Features.Get<IConnectionSocketFeature>() is { } feature)
                Configure(feature.Socket);
            admit(connection);
            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            sockets.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => sockets.DisposeAsync();
    }
}
