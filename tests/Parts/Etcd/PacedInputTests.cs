using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using RaftKv.Etcd.Connections;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>The web server gets new requests only as fast as the member has memory for their streams.</summary>
public sealed class PacedInputTests : IDisposable
{
    private const byte Data = 0;
    private const byte Headers = 1;
    private const byte WindowUpdate = 8;
    private const int FrameBytes = 13;
    private const int Guaranteed = PortConnection.GuaranteedCalls;

    private readonly MemoryAccount _memory = new(100_000_000);
    private readonly FakeTimeProvider _time = new();
    private readonly Pipe _socket = new();
    private readonly StreamBudget _budget;
    private readonly ConnectionStreams _streams;
    private readonly PacedInput _input;

    public PacedInputTests()
    {
        var timeout = TimeSpan.FromMinutes(1);
        var uploads = new Uploads(_memory, timeout, _time);
        var connection = new PortConnection(
            new DefaultConnectionContext(), _memory, new RefusalCounts(), uploads, timeout, _time);
        _budget = new StreamBudget(_memory);
        _streams = new ConnectionStreams(_budget, _memory, _time);
        _input = new PacedInput(_socket.Reader, connection, _streams);
    }

    public void Dispose() => _streams.Dispose();

    [Fact]
    public async Task All_connections_together_get_a_bounded_number_of_streams()
    {
        var others = Enumerable.Range(0, 200).Select(_ => new ConnectionStreams(_budget, _memory, _time)).ToList();

        var opened = others.Sum(other => Enumerable.Range(1, 100).Count(other.TryOpen));

        Assert.InRange(opened, 200 * Guaranteed, 3_000);
        Assert.Equal(opened * StreamBudget.StreamBytes, _memory.TotalBytes);
        others.ForEach(other => other.Dispose());
        Assert.Equal(0, _memory.TotalBytes);
        await BeginAsync([.. Requests(100)]);
        Assert.Equal(100, await ReadFramesAsync());
    }

    [Fact]
    public async Task Without_room_a_request_takes_the_stream_of_one_that_has_ended()
    {
        _budget.Add(1_000_000);
        await BeginAsync([.. Requests(Guaranteed), Frame(Data, 1), Frame(Headers, 99), Frame(Headers, 101)]);
        Assert.Equal(Guaranteed + 1, await ReadFramesAsync());
        BeginCalls(Guaranteed);

        _streams.EndCall(wasWaiting: false);

        Assert.Equal(1, await ReadFramesAsync());
    }

    [Fact]
    public async Task A_window_update_behind_many_requests_reaches_the_calls_that_need_it()
    {
        _budget.Add(1_000_000);
        await BeginAsync([.. Requests(200), Frame(WindowUpdate, 0)]);
        var began = _time.GetTimestamp();

        // No call ever ends. The input would take minutes if each request waited for that.
        for (var frames = 0; frames <= 200;)
        {
            var reading = ReadFramesAsync();
            if (!reading.IsCompleted)
                _time.Advance(TimeSpan.FromSeconds(1));
            for (var more = await reading; more > 0; more--)
                _streams.BeginCall(1 + (2 * frames++));
            Assert.InRange(_time.GetElapsedTime(began).TotalSeconds, 0, 1);
        }
    }

    [Fact]
    public void Streams_that_never_get_a_call_return_to_the_budget_while_their_connection_is_idle()
    {
        var opened = Enumerable.Range(1, 5_000).Count(_streams.TryOpen);
        Assert.False(_budget.HasRoom, $"{opened} streams leave room");

        _time.Advance(ConnectionStreams.KeepTime);

        Assert.True(_budget.HasRoom);
        Assert.Equal(0, _memory.TotalBytes);
    }

    [Fact]
    public async Task A_request_is_counted_although_its_frame_arrives_byte_by_byte()
    {
        await BeginAsync([]);
        var reading = _input.ReadAsync().AsTask();

        foreach (var part in Frame(Headers, 1).Chunk(1))
            await _socket.Writer.WriteAsync(part);

        Assert.Equal(Headers, (await reading).Buffer.ToArray()[3]);
        Assert.Equal(StreamBudget.StreamBytes, _memory.TotalBytes);
    }

    private static byte[] Frame(byte type, int stream) =>
        [0, 0, 4, type, 0, 0, 0, (byte)(stream >> 8), (byte)stream, 0, 0, 0, 0];

    private static IEnumerable<byte[]> Requests(int count) =>
        Enumerable.Range(0, count).Select(number => Frame(Headers, 1 + (2 * number)));

    private void BeginCalls(int count)
    {
        for (var number = 0; number < count; number++)
            _streams.BeginCall(1 + (2 * number));
    }

    private async Task BeginAsync(byte[][] frames)
    {
        await _socket.Writer.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray());
        _input.AdvanceTo((await _input.ReadAsync()).Buffer.End);
        await _socket.Writer.WriteAsync(frames.SelectMany(frame => frame).ToArray());
    }

    private async Task<long> ReadFramesAsync()
    {
        var buffer = (await _input.ReadAsync()).Buffer;
        var frames = buffer.Length / FrameBytes;
        _input.AdvanceTo(buffer.End);
        return frames;
    }
}
