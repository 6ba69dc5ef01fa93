using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net.Security;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// Lets a node shake hands with itself in memory. Only a handshake knows all rules of the system's TLS library, such as
/// those for weak keys. It needs no other thread, so it may run under a lock.
/// </summary>
[SuppressMessage("Security", "CA5359", Justification = "Each trial judges one side, and both are this process.")]
internal static class TrialHandshake
{
    private static readonly PipeOptions _inline = new(
        readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0,
        resumeWriterThreshold: 0, useSynchronizationContext: false);

    /// <summary>Finds a handshake that works with the present certificates, but not with the next.</summary>
    /// <returns>The reason, which names the file; <see langword="null"/> if there is none.</returns>
    public static string? WhyWorse(Certificates present, Certificates next, bool isForMembers)
    {
        Func<Certificates, string?>[] roles = isForMembers ? [AsServer, AsDialler, ForOwnClients] : [ForOwnClients];
        return roles.Select(role => role(next) is { } problem && role(present) is null ? problem : null)
            .FirstOrDefault(problem => problem is not null);
    }

    /// <summary>Clients may trust an authority that the node does not know.</summary>
    private static string? ForOwnClients(Certificates certificates) =>
        AsServer(certificates.HasTrustedIssuer ? certificates : certificates.TrustingOwnIssuer());

    private static string? AsServer(Certificates certificates)
    {
        var dialler = new TlsHandshake(certificates) { IgnoresHost = true };
        var client = dialler.ClientOptions(host: "");
        var server = new TlsHandshake(certificates).ServerOptions();
        client.ClientCertificateContext = null;
        (server.ClientCertificateRequired, server.RemoteCertificateValidationCallback) = (false, null);
        return Run(client, server) is { } failure
            ? $"a handshake with {certificates.Options.CertFile} fails: {dialler.Problem ?? failure}"
            : null;
    }

    private static string? AsDialler(Certificates certificates)
    {
        var member = new TlsHandshake(certificates);
        var client = new TlsHandshake(certificates).ClientOptions(host: "");
        client.RemoteCertificateValidationCallback = (_, _, _, _) => true;
        var file = (certificates.ForDialing ?? certificates).Options.CertFile;
        return Run(client, member.ServerOptions()) is { } failure
            ? $"a handshake that dials a member with {file} fails: {member.Problem ?? failure}"
            : null;
    }

    private static string? Run(SslClientAuthenticationOptions client, SslServerAuthenticationOptions server)
    {
        var (up, down) = (new Pipe(_inline), new Pipe(_inline));
        using var serving = new SslStream(new Duplex(up.Reader.AsStream(), down.Writer.AsStream()));
        using var dialling = new SslStream(new Duplex(down.Reader.AsStream(), up.Writer.AsStream()));
        string? failure = null;
        Task.WaitAll(
            RunSideAsync(() => serving.AuthenticateAsServerAsync(server), down),
            RunSideAsync(() => dialling.AuthenticateAsClientAsync(client), up));
        return failure;

        async Task RunSideAsync(Func<Task> shakeHands, Pipe output)
        {
            try
            {
                await shakeHands().ConfigureAwait(false);
            }
            catch (Exception refusal) when (refusal is not OutOfMemoryException)
            {
                failure ??= refusal.GetBaseException().Message;
            }

            // The other side must not wait for more.
            await output.Writer.CompleteAsync().ConfigureAwait(false);
        }
    }

    private sealed class Duplex(Stream input, Stream output) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => Length; set => throw new NotSupportedException(); }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            output.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override void Flush() => output.Flush();

        public override int Read(byte[] buffer, int offset, int count) => input.Read(buffer, offset, count);

        public override void Write(byte[] buffer, int offset, int count) => output.Write(buffer, offset, count);

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
