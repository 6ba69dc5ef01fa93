using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Runtime.CompilerServices;
using Google.Protobuf;

namespace RaftKv.Torture.Soak;

/// <summary>One connection to the etcd API of a member.</summary>
internal sealed class GrpcClient(int port) : IDisposable
{
    private const int PrefixBytes = 5;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new Uri($"http://127.0.0.1:{port}/"),
        Timeout = Timeout.InfiniteTimeSpan,
    };

    /// <summary>Makes a call with one response.</summary>
    /// <exception cref="IOException">The call has failed.</exception>
    public async Task<T> CallAsync<T>(string method, IMessage request, MessageParser<T> parser, CancellationToken end)
        where T : IMessage<T> => await StreamAsync(method, request, parser, end).SingleAsync(end);

    /// <summary>Makes a call with many responses. A caller that does not ask for the next one stalls it.</summary>
    /// <exception cref="IOException">The call has failed.</exception>
    public async IAsyncEnumerable<T> StreamAsync<T>(
        string method, IMessage request, MessageParser<T> parser, [EnumeratorCancellation] CancellationToken end)
        where T : IMessage<T>
    {
        using var message = Encode(method, request);
        using var response = await _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, end);
        await using var body = await response.Content.ReadAsStreamAsync(end);
        var prefix = new byte[PrefixBytes];
        while (await body.ReadAtLeastAsync(prefix, PrefixBytes, throwOnEndOfStream: false, end) == PrefixBytes)
        {
            var bytes = new byte[BinaryPrimitives.ReadInt32BigEndian(prefix.AsSpan(1))];
            await body.ReadExactlyAsync(bytes, end);
            yield return parser.ParseFrom(bytes);
        }

        var status = response.TrailingHeaders.Concat(response.Headers).ToLookup(each => each.Key, each => each.Value);
        if (status["grpc-status"].SelectMany(values => values).FirstOrDefault() != "0")
            throw new IOException(string.Concat(status["grpc-message"].SelectMany(values => values)));
    }

    public void Dispose() => _http.Dispose();

    private static HttpRequestMessage Encode(string method, IMessage request)
    {
        var frame = new byte[PrefixBytes + request.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - PrefixBytes);
        request.WriteTo(frame.AsSpan(PrefixBytes));
        return new HttpRequestMessage(HttpMethod.Post, $"etcdserverpb.{method}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(frame)
            {
                Headers = { ContentType = new MediaTypeHeaderValue("application/grpc") },
            },
        };
    }
}
