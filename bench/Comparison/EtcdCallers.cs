using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Text;

namespace RaftKv.Bench.Comparison;

/// <summary>Calls etcd's gRPC API. After a failure, it goes to the next server.</summary>
internal sealed class EtcdCallers(Uri[] servers) : IPeerClient
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { EnableMultipleHttp2Connections = true })
    {
        Timeout = TimeSpan.FromSeconds(5),
    };

    private int _server;

    /// <summary>The number of the server that gets the calls.</summary>
    public int Server
    {
        get => _server;
        set => _server = value;
    }

    /// <summary>The address of that server.</summary>
    public Uri Address => servers[_server];

    public Task PutAsync(int caller, byte[] value) =>
        CallAsync("Put", [.. Key(caller), 0x12, .. Length(value.Length), .. value]);

    public Task GetAsync(int caller) => CallAsync("Range", Key(caller));

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>The field of the key, which is the first one in both requests.</summary>
    private static byte[] Key(int caller)
    {
        var key = Encoding.ASCII.GetBytes($"key{caller}");
        return [0x0A, .. Length(key.Length), .. key];
    }

    /// <summary>The length of a field as a varint.</summary>
    private static byte[] Length(int length) =>
        length < 0x80 ? [(byte)length] : [(byte)(length | 0x80), .. Length(length >> 7)];

    /// <summary>Calls a method of the service <c>KV</c>.</summary>
    /// <returns>The encoded response.</returns>
    public async Task<ReadOnlyMemory<byte>> CallAsync(string method, byte[] message)
    {
        var body = new byte[5 + message.Length];
        BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(1), message.Length);
        message.CopyTo(body, 5);
        var (place, server) = (_server, servers[_server]);
        try
        {
            using var request = new HttpRequestMessage(
                HttpMethod.Post, new Uri(server, $"/etcdserverpb.KV/{method}"))
            {
                Content = new ByteArrayContent(body),
                Version = HttpVersion.Version20,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
            request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
            using var answer = await _http.SendAsync(request);
            var response = await answer.Content.ReadAsByteArrayAsync();
            // An answer without a message has the status among its headers.
            if (!answer.TrailingHeaders.TryGetValues("grpc-status", out var status)
                && !answer.Headers.TryGetValues("grpc-status", out status))
                throw new HttpRequestException($"{server} answered {answer.StatusCode} without a gRPC status.");
            if (status.First() != "0")
                throw new HttpRequestException($"{server} answered with gRPC status {status.First()}.");
            return response.AsMemory(5);
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            Interlocked.CompareExchange(ref _server, (place + 1) % servers.Length, place);
            throw;
        }
    }
}
