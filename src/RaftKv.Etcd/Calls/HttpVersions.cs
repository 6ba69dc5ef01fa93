using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// Both versions of HTTP on one port without TLS. With TLS, the client names the version in the handshake. Without it,
/// Kestrel would speak HTTP/1.1 only. So this looks at a connection's first bytes, and tells Kestrel about HTTP/2 as
/// if a handshake had.
/// </summary>
internal static class HttpVersions
{
    /// <summary>Recognizes HTTP/2 on the connections of an end point without TLS.</summary>
    public static void RecognizeHttp2(this ListenOptions listen)
    {
        listen.Use(next => async connection =>
        {
            if (await BeginsAsync(connection, "PRI "u8.ToArray()))
            {
                connection.Features.Set<ITlsApplicationProtocolFeature>(Http2.Instance);
                connection.Features.Set<ITlsConnectionFeature>(new TlsConnectionFeature());
            }

            await next(connection);
        });
    }

    /// <summary>Whether a connection speaks HTTP/2, after its handshake or its recognition.</summary>
    public static bool IsHttp2(ConnectionContext connection) =>
        connection.Features.Get<ITlsApplicationProtocolFeature>() is { } negotiated
        && negotiated.ApplicationProtocol.Span.SequenceEqual("h2"u8);

    /// <summary>Looks at the first bytes of a connection and leaves them there.</summary>
    private static async Task<bool> BeginsAsync(ConnectionContext connection, byte[] expected)
    {
        // A connection that sends nothing must not stay open for ever.
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(connection.ConnectionClosed);
        patience.CancelAfter(TimeSpan.FromSeconds(30));
        var input = connection.Transport.Input;
        while (true)
        {
            var read = await input.ReadAsync(patience.Token);
            var start = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, expected.Length)).ToArray();
            var isDecided = start.Length == expected.Length || !expected.AsSpan().StartsWith(start) || read.IsCompleted;
            input.AdvanceTo(read.Buffer.Start, isDecided ? read.Buffer.Start : read.Buffer.End);
            if (isDecided)
                return start.AsSpan().SequenceEqual(expected);
        }
    }

    private sealed class Http2 : ITlsApplicationProtocolFeature
    {
        public static readonly Http2 Instance = new();

        public ReadOnlyMemory<byte> ApplicationProtocol { get; } = "h2"u8.ToArray();
    }

    private sealed class TlsConnectionFeature : ITlsConnectionFeature
    {
        public System.Security.Cryptography.X509Certificates.X509Certificate2? ClientCertificate { get; set; }

        public Task<System.Security.Cryptography.X509Certificates.X509Certificate2?> GetClientCertificateAsync(
            CancellationToken cancellationToken) => Task.FromResult(ClientCertificate);
    }
}
