using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Google.Protobuf;

namespace RaftKv.Fixtures.Processes;

/// <summary>A client that speaks gRPC with nothing but <see cref="HttpClient"/>. It has one connection.</summary>
internal sealed class GrpcClient(string endpoint, SslClientAuthenticationOptions? tls = null) : IDisposable
{
    private const int PrefixBytes = 5;

    private readonly HttpClient _http = new(
        new SocketsHttpHandler { UseProxy = false, SslOptions = tls ?? new() })
    {
        BaseAddress = new Uri($"{(tls is null ? "http" : "https")}://{endpoint}"),
        Timeout = Timeout.InfiniteTimeSpan,
    };

    /// <summary>Makes a call with one request and one response.</summary>
    /// <exception cref="GrpcFailure">The call has failed.</exception>
    public async Task<T> CallAsync<T>(
        string path, IMessage request, MessageParser<T> parser, params (string Name, string Value)[] headers)
        where T : class, IMessage<T>
    {
        await using var stream = await OpenAsync(path, parser, headers);
        await stream.WriteAsync(request);
        stream.EndRequests();
        return await stream.ReadAsync() ?? throw new GrpcFailure(0, "there is no response");
    }

    /// <summary>Makes a call with one request and one response, which a token can end.</summary>
    /// <exception cref="GrpcFailure">The call has failed.</exception>
    public async Task<T> CallAsync<T>(string path, IMessage request, MessageParser<T> parser, CancellationToken end)
        where T : class, IMessage<T> => await StreamAsync(path, request, parser, end).SingleAsync(end);

    /// <summary>Makes a call with many responses. A caller that does not ask for the next one stalls it.</summary>
    /// <exception cref="GrpcFailure">The call has failed.</exception>
    public async IAsyncEnumerable<T> StreamAsync<T>(
        string path, IMessage request, MessageParser<T> parser, [EnumeratorCancellation] CancellationToken end)
        where T : class, IMessage<T>
    {
        await using var stream = await OpenAsync(path, parser, [], end);
        await stream.WriteAsync(request);
        stream.EndRequests();
        while (await stream.ReadAsync() is { } response)
            yield return response;
    }

    /// <summary>Opens a stream.</summary>
    public Task<Stream<T>> OpenAsync<T>(
        string path, MessageParser<T> parser, params (string Name, string Value)[] headers)
        where T : class, IMessage<T> => OpenAsync(path, parser, headers, CancellationToken.None);

    private async Task<Stream<T>> OpenAsync<T>(
        string path, MessageParser<T> parser, (string Name, string Value)[] headers, CancellationToken end)
        where T : class, IMessage<T>
    {
        var requests = new RequestContent();
        var message = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = requests,
        };
        foreach (var (name, value) in headers)
            message.Headers.TryAddWithoutValidation(name, value);
        var response = _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, end);
        await Task.WhenAny(response, requests.Begun);
        return new Stream<T>(requests, response, parser, end);
    }

    public void Dispose() => _http.Dispose();

    /// <summary>A call in progress.</summary>
    public sealed class Stream<T>(
        RequestContent requests, Task<HttpResponseMessage> answer, MessageParser<T> parser, CancellationToken end)
        : IAsyncDisposable
        where T : class, IMessage<T>
    {
        private System.IO.Stream? _body;

        /// <summary>Completes when the server has begun to answer.</summary>
        public Task Begun => answer;

        public ValueTask WriteAsync(IMessage request) => requests.Messages.Writer.WriteAsync(request);

        public void EndRequests() => requests.Messages.Writer.TryComplete();

        /// <returns>The next response; <see langword="null"/> at the end.</returns>
        /// <exception cref="GrpcFailure">The call has failed.</exception>
        public async Task<T?> ReadAsync()
        {
            var response = await answer;
            _body ??= await response.Content.ReadAsStreamAsync(end);
            var prefix = new byte[PrefixBytes];
            if (await _body.ReadAtLeastAsync(prefix, PrefixBytes, throwOnEndOfStream: false, end) < PrefixBytes)
            {
                var status = Find(response, "grpc-status");
                return status == "0" ? null : throw new GrpcFailure(
                    int.Parse(status, CultureInfo.InvariantCulture),
                    Uri.UnescapeDataString(Find(response, "grpc-message")));
            }

            var message = new byte[BinaryPrimitives.ReadInt32BigEndian(prefix.AsSpan(1))];
            await _body.ReadExactlyAsync(message, end);
            return parser.ParseFrom(message);
        }

        public async ValueTask DisposeAsync()
        {
            EndRequests();
            (await answer).Dispose();
        }

        private static string Find(HttpResponseMessage response, string name) =>
            response.TrailingHeaders.TryGetValues(name, out var values)
            || response.Headers.TryGetValues(name, out values)
                ? values.Single()
                : "";
    }

    /// <summary>The requests of a call, sent one by one.</summary>
    public sealed class RequestContent : HttpContent
    {
        private readonly TaskCompletionSource _begun = new();

        public RequestContent() => Headers.ContentType = new MediaTypeHeaderValue("application/grpc");

        public Channel<IMessage> Messages { get; } = Channel.CreateUnbounded<IMessage>();

        public Task Begun => _begun.Task;

        protected override async Task SerializeToStreamAsync(System.IO.Stream stream, TransportContext? context)
        {
            _begun.TrySetResult();
            await foreach (var message in Messages.Reader.ReadAllAsync())
            {
                var frame = new byte[PrefixBytes + message.CalculateSize()];
                BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - PrefixBytes);
                message.WriteTo(frame.AsSpan(PrefixBytes));
                await stream.WriteAsync(frame);
                await stream.FlushAsync();
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}

/// <summary>The status of a failed call.</summary>
internal sealed class GrpcFailure(int status, string text) : IOException($"{status} {text}");
