using System.Buffers.Binary;
using System.Net;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Hosting.Sockets;
using RaftKv.Node.Startup;
using RaftKv.Rpc;

namespace RaftKv.Node.Commands;

/// <summary>Calls the service <c>Auth</c> of the etcd API by gRPC: JSON takes no user from a certificate.</summary>
internal sealed class AuthClient : IDisposable
{
    /// <summary>A message of gRPC follows one byte of flags and four of its length.</summary>
    private const int PrefixBytes = 5;

    private const int MostResponseBytes = 16 << 20;

    private readonly HttpClient _http;
    private readonly TlsHandshake? _handshake;
    private readonly CancellationToken _cancellation;

    /// <exception cref="UsageException">The certificates are unusable, or do not fit the URL.</exception>
    public AuthClient(Uri url, TlsOptions? tls, TimeSpan timeout, CancellationToken cancellationToken)
    {
        _cancellation = cancellationToken;
        _handshake = HandshakeFor(url, tls);
        var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false };
        if (_handshake is not null)
            handler.SslOptions = _handshake.ClientOptions(url.IdnHost);
        _http = new HttpClient(handler)
        {
            BaseAddress = url,
            Timeout = timeout,
            MaxResponseContentBufferSize = MostResponseBytes,
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        _http.DefaultRequestHeaders.TE.ParseAdd("trailers");
    }

    /// <summary>The name in the client's certificate; <see langword="null"/> if it has none.</summary>
    public string? CertificateName => _handshake?.OwnName;

    /// <summary>Makes the later calls as this user, instead of the one in the certificate.</summary>
    public async Task LogInAsync(string user, string password)
    {
        var answer = await CallAsync("Authenticate", new AuthenticateRequest { Name = user, Password = password });
        _http.DefaultRequestHeaders.Add("token", AuthenticateResponse.Parser.ParseFrom(answer).Token);
    }

    /// <summary>Sends a request once, and returns the encoded response.</summary>
    /// <exception cref="IOException">The member has refused it, or has not answered.</exception>
    public async Task<byte[]> CallAsync(string method, IMessage request)
    {
        using var response = await PostAsync(method, request);
        var body = await response.Content.ReadAsByteArrayAsync(_cancellation);
        if (StatusOf(response) == GrpcStatus.Ok && body.Length >= PrefixBytes)
            return body[PrefixBytes..];
        if (FieldOf(response, "grpc-message") is not { } refusal)
        {
            throw new IOException(
                $"{_http.BaseAddress} is no etcd API: it answers with HTTP status {(int)response.StatusCode}.");
        }

        var lacksLogin = request is not AuthenticateRequest && await LacksLoginAsync(response);
        throw new IOException(Uri.UnescapeDataString(refusal) + (lacksLogin ? ". Log in with --user NAME." : ""));
    }

    public void Dispose() => _http.Dispose();

    private static TlsHandshake? HandshakeFor(Uri url, TlsOptions? tls)
    {
        var isEncrypted = url.Scheme == Uri.UriSchemeHttps;
        if (tls is null)
            return isEncrypted ? throw new UsageException($"{url} uses TLS. Give --cacert.") : null;
        if (!isEncrypted)
            throw new UsageException($"{url} has no TLS. To use it anyway, give it as --endpoints, without --cacert.");
        try
        {
            return new TlsCredentials(tls, NullLogger.Instance).CreateHandshake();
        }
        catch (Exception unusable) when (unusable is IOException or FormatException or ArgumentException)
        {
            throw new UsageException(unusable.Message);
        }
    }

    /// <summary>A response without a message has its status among the headers.</summary>
    private static string? FieldOf(HttpResponseMessage response, string name) =>
        response.TrailingHeaders.TryGetValues(name, out var values) || response.Headers.TryGetValues(name, out values)
            ? values.First()
            : null;

    private static GrpcStatus? StatusOf(HttpResponseMessage response) =>
        Enum.TryParse<GrpcStatus>(FieldOf(response, "grpc-status"), out var status) ? status : null;

    private async Task<bool> LacksLoginAsync(HttpResponseMessage refusal)
    {
        if (_http.DefaultRequestHeaders.Contains("token"))
            return false;
        if (StatusOf(refusal) != GrpcStatus.InvalidArgument)
            return StatusOf(refusal) == GrpcStatus.PermissionDenied;
        // A missing login has the same status as a wrong argument. A call without arguments tells them apart.
        using var probe = await PostAsync("UserList", new AuthUserListRequest());
        return StatusOf(probe) == GrpcStatus.InvalidArgument;
    }

    private async Task<HttpResponseMessage> PostAsync(string method, IMessage request)
    {
        var body = new byte[PrefixBytes + request.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(1), body.Length - PrefixBytes);
        request.WriteTo(body.AsSpan(PrefixBytes));
        using var content = new ByteArrayContent(body);
        content.Headers.ContentType = new("application/grpc");
        try
        {
            var path = new Uri($"etcdserverpb.Auth/{method}", UriKind.Relative);
            return await _http.PostAsync(path, content, _cancellation);
        }
        catch (HttpRequestException failure)
        {
            var reason = _handshake?.Problem ?? failure.GetBaseException().Message;
            throw new IOException($"The etcd API at {_http.BaseAddress} has not answered: {reason}", failure);
        }
        catch (OperationCanceledException late) when (!_cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"The etcd API at {_http.BaseAddress} has not answered in time. A change may still take effect.", late);
        }
    }
}
