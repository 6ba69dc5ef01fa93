using System.IO.Pipelines;
using Google.Protobuf;
using Microsoft.AspNetCore.Connections;
using RaftKv.Etcd.Connections;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A scratch file takes a slow client's response, and the client gets every byte of it.</summary>
public sealed class ResponseSpoolTests
{
    private const int ResponseBytes = 1_000_000;
    private const int PartBytes = 50_000;
    private const int Plenty = 2 * ResponseBytes;

    private readonly Pipe _connection = new();
    private readonly byte[] _response = [.. Enumerable.Range(0, ResponseBytes).Select(at => (byte)(at % 251))];

    [Fact]
    public async Task A_response_is_written_before_its_client_reads_anything()
    {
        var space = new SpoolSpace(() => new SmallFile(Plenty), Plenty, TimeSpan.FromMinutes(1));
        using var spool = new ResponseSpool(_connection.Writer, space, Plenty);

        await WriteAsync(spool).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.False(_connection.Reader.TryRead(out _));
        Assert.False(space.TryReserve(Plenty - ResponseBytes + 1));
    }

    [Fact]
    public async Task A_call_goes_on_into_the_file_while_its_client_is_paused()
    {
        const int PrefixBytes = 5;
        var patience = TimeSpan.FromSeconds(20);
        await using var context = new DefaultConnectionContext();
        var connection = new PortConnection(context, new MemoryAccount(), new RefusalCounts(), patience)
        {
            Spools = new SpoolSpace(() => new SmallFile(Plenty), Plenty, patience),
        };
        using var call = EncodingMemoryTests.NewCall(
            isJson: false, new Pipe().Reader, _connection.Writer.AsStream(), connection, aborted: default);
        var pair = new RaftKv.Etcd.Protocol.KeyValue { Value = ByteString.CopyFrom(_response) };
        var response = new RangeResponse { Kvs = { pair } };
        var writing = call.WriteAsync(response, CancellationToken.None).AsTask();
        Assert.False(writing.IsCompleted);

        call.BeginSpooling(Plenty);

        await writing.WaitAsync(patience);
        var received = new byte[PrefixBytes + response.CalculateSize()];
        var reading = _connection.Reader.AsStream().ReadExactlyAsync(received).AsTask();
        await Task.WhenAll(call.EndSpoolingAsync(), reading).WaitAsync(patience);
        Assert.Equal(response, RangeResponse.Parser.ParseFrom(received.AsSpan(PrefixBytes)));
    }

    [Theory]
    [InlineData(Plenty, Plenty, Plenty)]
    [InlineData(300_000, Plenty, Plenty)]
    [InlineData(Plenty, 300_000, Plenty)]
    [InlineData(Plenty, Plenty, 300_000)]
    [InlineData(0, Plenty, Plenty)]
    public async Task A_response_arrives_whole_whichever_limit_it_meets(int diskBytes, int spaceBytes, int spoolBytes)
    {
        var space = new SpoolSpace(() => new SmallFile(diskBytes), spaceBytes, TimeSpan.FromMinutes(1));
        using var spool = new ResponseSpool(_connection.Writer, space, spoolBytes);
        using var received = new MemoryStream();
        var reading = _connection.Reader.CopyToAsync(received);

        await WriteAsync(spool);
        if (!spool.HasEnded)
            await spool.EndAsync(CancellationToken.None);
        await _connection.Writer.CompleteAsync();
        await reading;

        Assert.Equal(_response, received.ToArray());
        Assert.True(space.TryReserve(spaceBytes));
    }

    [Fact]
    public async Task A_client_that_stops_reading_loses_its_file()
    {
        var space = new SpoolSpace(() => new SmallFile(Plenty), Plenty, TimeSpan.FromMilliseconds(1));

        using (var spool = new ResponseSpool(_connection.Writer, space, Plenty))
        {
            await WriteAsync(spool);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => spool.EndAsync(CancellationToken.None));
        }

        Assert.True(space.TryReserve(Plenty));
    }

    private async Task WriteAsync(ResponseSpool spool)
    {
        foreach (var part in _response.Chunk(PartBytes))
            await (spool.HasEnded ? _connection.Writer : spool).WriteAsync(part);
    }

    private sealed class SmallFile(int capacity) : IScratchFile
    {
        private readonly byte[] _bytes = new byte[capacity];

        public void Read(long offset, Span<byte> destination) =>
            _bytes.AsSpan((int)offset, destination.Length).CopyTo(destination);

        public void Write(long offset, ReadOnlySpan<byte> data)
        {
            if (!data.TryCopyTo(_bytes.AsSpan((int)offset)))
                throw new IOException("The disk is full.");
        }

        public void Dispose()
        {
        }
    }
}
