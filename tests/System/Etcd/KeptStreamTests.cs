using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RaftKv.Etcd.Connections;
using Xunit;
using static RaftKv.SystemTests.Etcd.Http2Frames;

namespace RaftKv.SystemTests.Etcd;

/// <summary>
/// <see cref="BlockPool"/> and <see cref="ConnectionStreams"/> assume what Kestrel keeps of a call, and for how long.
/// Kestrel does not document that, so these tests fail if another version keeps more.
/// </summary>
public sealed class KeptStreamTests
{
    private const byte Data = 0;
    private const byte Headers = 1;
    private const byte Reset = 3;
    private const byte Ping = 6;
    private const byte GoAway = 7;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_last_block_of_a_response_returns_when_the_client_reads_or_resets_it(bool reads)
    {
        using var pool = new WatchedPool();
        var written = new TaskCompletionSource<WatchedBlock>();
        await using var server = await StartAsync(pool, async context =>
        {
            await context.Response.StartAsync();
            context.Response.BodyWriter.Write("answer"u8);
            var end = context.Response.BodyWriter.GetMemory(1);
            MemoryMarshal.TryGetMemoryManager<byte, WatchedBlock>(end, out var last);
            written.SetResult(last!);
        });
        await using var client = await ConnectAsync(server, streamWindow: 0);
        await client.WriteAsync(Request(stream: 1));
        var block = await written.Task;
        await ReadUntilAsync(client, Headers);
        Assert.Equal(Ping, await PingAsync(client));
        Assert.False(block.HasReturned);

        await client.WriteAsync(reads ? StreamWindow(65_535) : Frame(Reset, flags: 0, stream: 1, BigEndian(8)));

        await Eventually.HoldsAsync("the block returns", () => block.HasReturned);
    }

    [Fact]
    public async Task A_stream_whose_request_has_not_ended_is_dropped_within_the_time_that_it_is_counted()
    {
        await using var server = await StartAsync(pool: null, _ => Task.CompletedTask);
        await using var client = await ConnectAsync(server, streamWindow: 65_535);
        await client.WriteAsync(Begin(stream: 1, "/any"));
        await ReadUntilAsync(client, Reset);
        await PingAsync(client);
        await PingAsync(client);

        await Task.Delay(ConnectionStreams.KeepTime);
        Assert.Equal(Ping, await PingAsync(client));

        // Kestrel ignores data for a stream that it keeps, and ends the connection for one that it has dropped.
        await client.WriteAsync(Frame(Data, flags: 0, stream: 1, [1]));
        await ReadUntilAsync(client, GoAway);
    }

    [Fact]
    public async Task A_connection_keeps_no_more_spare_streams_than_are_counted_and_no_longer()
    {
        const int Calls = ConnectionStreams.MostSpares + 50;
        var streams = new ConcurrentQueue<object>();
        var allBegun = new TaskCompletionSource();
        await using var server = await StartAsync(pool: null, context =>
        {
            streams.Enqueue(context.Features.GetRequiredFeature<IHttpRequestFeature>());
            return allBegun.Task;
        });
        await using var client = await ConnectAsync(server, streamWindow: 65_535);
        var requests = 0;

        var first = await CallAsync();
        var second = await CallAsync();
        // Kestrel looks at its spares once a second, and a busy machine may delay that.
        await Task.Delay(2 * ConnectionStreams.KeepTime);
        var third = await CallAsync();

        Assert.InRange(second.Intersect(first).Count(), 0, ConnectionStreams.MostSpares);
        Assert.Empty(third.Intersect(second));

        async Task<object[]> CallAsync()
        {
            streams.Clear();
            allBegun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            // A stream may become a spare long after its response, but only between two of Kestrel's reads. So all
            // requests must arrive in one read, or such a stream refills the pool and counts as one more spare.
            var frames = new List<byte>();
            for (var call = 0; call < Calls; call++)
                frames.AddRange(ShortRequest(1 + (2 * requests++)));
            await client.WriteAsync(frames.ToArray());
            await Eventually.HoldsAsync("all calls have begun", () => streams.Count == Calls);
            allBegun.SetResult();
            for (var call = 0; call < Calls; call++)
                await ReadUntilAsync(client, Headers);
            await PingAsync(client);
            return [.. streams];
        }
    }

    private static byte[] Request(int stream) => [.. Begin(stream, "/any"), .. Frame(Data, EndOfStream, stream, [])];

    /// <summary><c>GET http /</c> from HPACK's static table. 150 of these take less than 2 KiB.</summary>
    private static byte[] ShortRequest(int stream) =>
        Frame(Headers, EndOfHeaders | EndOfStream, stream, [0x82, 0x86, 0x84]);

    private static async Task<byte> PingAsync(Stream client)
    {
        await client.WriteAsync(Frame(Ping, flags: 0, stream: 0, new byte[8]));
        return await ReadUntilAsync(client, Ping, GoAway);
    }

    private static async Task<NetworkStream> ConnectAsync(WebApplication server, int streamWindow)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, new Uri(server.Urls.Single()).Port);
        await socket.SendAsync((byte[])[.. Preface, .. StreamWindow(streamWindow)]);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static async Task<WebApplication> StartAsync(IMemoryPoolFeature? pool, RequestDelegate serve)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.Http2.MaxStreamsPerConnection = 1_000;
            kestrel.Limits.MinResponseDataRate = null;
            kestrel.Listen(IPAddress.Loopback, 0, listen =>
            {
                listen.Protocols = HttpProtocols.Http2;
                listen.Use(next => connection =>
                {
                    if (pool is not null)
                        connection.Features.Set(pool);
                    return next(connection);
                });
            });
        });
        var server = builder.Build();
        server.Run(serve);
        await server.StartAsync();
        return server;
    }

    private sealed class WatchedPool : MemoryPool<byte>, IMemoryPoolFeature
    {
        public override int MaxBufferSize => Block.Bytes;

        public MemoryPool<byte> MemoryPool => this;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => new WatchedBlock();

        protected override void Dispose(bool disposing)
        {
        }
    }

    private sealed class WatchedBlock : MemoryManager<byte>
    {
        private readonly byte[] _bytes = new byte[Block.Bytes];
        private volatile bool _hasReturned;

        public bool HasReturned => _hasReturned;

        public override Span<byte> GetSpan() => _bytes;

        public override MemoryHandle Pin(int elementIndex = 0) => _bytes.AsMemory(elementIndex).Pin();

        public override void Unpin()
        {
        }

        protected override void Dispose(bool disposing) => _hasReturned = true;
    }
}
