using System.Net.Security;
using System.Security.Authentication;
using RaftKv.Platform;

namespace RaftKv.Hosting.Sockets;

/// <summary>The encryption of one connection. Use it on the loop only.</summary>
/// <param name="write">Queues encrypted bytes for the socket, on any thread.</param>
/// <param name="awaitInput">Called on any thread when the handshake waits for input.</param>
/// <param name="buffer">Holds decrypted bytes until they are delivered. All connections of a loop share it.</param>
internal sealed class TlsSession(ReadOnlySpanAction write, Action awaitInput, Memory<byte> buffer) : IDisposable
{
    private readonly TlsWire _wire = new(write, awaitInput);
    private SslStream? _stream;
    private bool _isDisposed;
    private string? _doubt;
    private TlsFault _fault;

    /// <summary>The peer, as its certificate describes it. Valid after the handshake.</summary>
    public TlsPeer Peer { get; private set; }

    /// <summary>The finished handshake; <see langword="null"/> before its end.</summary>
    public TlsHandshake? Handshake { get; private set; }

    /// <summary>Whether TLS is the cause, if the connection fails.</summary>
    public TlsFault Fault => _doubt is null ? _fault : TlsFault.Mismatch;

    /// <summary>Whether the socket should be read now. If not, the peer has to wait.</summary>
    public bool WantsInput => _wire.IsWaiting;

    /// <summary>
    /// Adds the likely cause to the reason for which a connection has closed. A server judges the dialler's certificate
    /// after the handshake, and then hangs up without a word.
    /// </summary>
    public string Explain(string reason) => _doubt is null ? reason : $"{reason} before any answer; {_doubt}";

    /// <summary>Makes the connection safe. The arithmetic runs on other threads.</summary>
    /// <param name="credentials">The own certificates, and those to trust.</param>
    /// <param name="host">The name of the dialled server; <see langword="null"/> on the server's side.</param>
    /// <returns>Why the connection cannot be used; <see langword="null"/> if it can.</returns>
    public async Task<string?> HandshakeAsync(TlsCredentials credentials, string? host)
    {
        // Nothing may dispose the stream while another thread uses it.
        var stream = new SslStream(_wire);
        TlsHandshake? handshake = null;
        try
        {
            await Task.Run(() =>
            {
                handshake = credentials.CreateHandshake();
                return host is null
                    ? stream.AuthenticateAsServerAsync(handshake.ServerOptions())
                    : stream.AuthenticateAsClientAsync(handshake.ClientOptions(host));
            });
            _wire.EndHandshake();
            (_stream, Peer, Handshake) = (stream, handshake!.Peer, handshake);
            if (host is not null)
            {
                _doubt = handshake.HasCertificate
                    ? "the server may refuse this side's certificate, and then its log says why"
                    : "the server may require a client certificate (--cert and --key)";
            }

            if (_isDisposed)
                stream.Dispose();
            return null;
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            stream.Dispose();
            _fault = handshake?.Fault ?? TlsFault.Mismatch;
            return handshake?.Problem ?? Describe(exception);
        }
    }

    /// <summary>Encrypts bytes.</summary>
    /// <returns>Why the connection must be closed; <see langword="null"/> if all is well.</returns>
    public string? Write(ReadOnlySpan<byte> bytes)
    {
        try
        {
            _stream!.Write(bytes);
            return null;
        }
        catch (Exception exception) when (IsFailure(exception))
        {
            return Describe(exception);
        }
    }

    /// <summary>Passes received bytes on.</summary>
    public void Feed(ReadOnlyMemory<byte> bytes) => _wire.Feed(bytes);

    /// <summary>
    /// Delivers decrypted bytes until the session is disposed, within the calls of <see cref="Feed"/>.
    /// </summary>
    /// <param name="deliver">Receives the bytes.</param>
    /// <param name="fail">Called with the reason when the peer breaks the protocol or ends the session.</param>
    public async void Start(ReadOnlySpanAction deliver, Action<string> fail)
    {
        while (!_isDisposed)
        {
            int count;
            try
            {
                // An empty read waits for data without a buffer, so idle connections need little memory.
                _ = await _stream!.ReadAsync(Memory<byte>.Empty).ConfigureAwait(false);
                count = !_isDisposed ? await _stream.ReadAsync(buffer).ConfigureAwait(false) : 0;
            }
            catch (Exception exception) when (IsFailure(exception))
            {
                if (!_isDisposed)
                    fail(Describe(exception));
                return;
            }

            if (count > 0)
            {
                _doubt = null;
                deliver(buffer.Span[..count]);
            }
            else if (!_isDisposed)
            {
                fail("the peer closed the connection");
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        _wire.Abort();
        _stream?.Dispose();
    }

    private static string Describe(Exception exception) => $"TLS failed: {exception.GetBaseException().Message}";

    private static bool IsFailure(Exception exception) =>
        exception is IOException or AuthenticationException or ObjectDisposedException or InvalidOperationException;
}
