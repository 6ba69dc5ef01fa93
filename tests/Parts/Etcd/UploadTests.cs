using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using Google.Protobuf;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Connections;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>Long requests wait for their memory in turn, and only a stalled one loses it.</summary>
public sealed class UploadTests
{
    private const int ValueBytes = 1_000_000;

    /// <summary>So many uploads get memory, the last beyond the limit. Two can be decoded together.</summary>
    private const int MostUploads = 8;

    private static readonly TimeSpan _never = TimeSpan.FromMinutes(1);

    private readonly MemoryAccount _memory = new(36_000_000);
    private TimeProvider _time = TimeProvider.System;

    [Fact]
    public async Task A_complete_request_runs_beside_incomplete_ones()
    {
        var uploads = new Uploads(_memory, _never, _time);
        var slow = BeginMany(uploads, MostUploads - 1);

        Assert.Equal(ValueBytes, await new Client(this, uploads).FinishAsync());

        foreach (var client in slow)
            Assert.Equal(ValueBytes, await client.FinishAsync());
        Assert.Equal(0, _memory.TotalBytes);
    }

    [Fact]
    public async Task An_upload_without_a_length_is_charged_for_what_has_arrived()
    {
        var uploads = new Uploads(_memory, _never, _time);

        var slow = Enumerable.Range(0, 60)
            .Select(_ => new Client(this, uploads, isJson: true, valueBytes: 90_000)).ToList();

        // Each has sent half of its 120,000 letters of Base64.
        Assert.InRange(_memory.BytesOf(MemoryUse.Connections), 60 * 60_000, 60 * 61_000);
        Assert.Equal(ValueBytes, await new Client(this, uploads).FinishAsync());
        foreach (var client in slow)
            Assert.Equal(90_000, await client.FinishAsync());
    }

    [Fact]
    public async Task An_upload_without_room_waits_but_only_one_of_each_connection()
    {
        var uploads = new Uploads(_memory, _never, _time);
        var slow = BeginMany(uploads, MostUploads);
        var first = new Client(this, uploads);
        var second = new Client(this, uploads, first.Connection);

        var refusal = await Assert.ThrowsAsync<EtcdException>(second.FinishAsync);
        var waiting = first.FinishAsync();

        Assert.Equal(GrpcStatus.ResourceExhausted, refusal.Status);
        Assert.False(waiting.IsCompleted);
        await slow[0].FinishAsync();
        Assert.Equal(ValueBytes, await waiting);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_complete_request_waits_until_others_have_ended(bool isJson)
    {
        var others = new MemoryHold(_memory, MemoryUse.Requests);
        others.Resize(_memory.ShareOf(MemoryUse.Requests));
        var client = new Client(this, new Uploads(_memory, _never, _time), isJson: isJson, valueBytes: 100_000);

        var waiting = client.FinishAsync();

        await Eventually.HoldsAsync("it waits", () => client.Connection.Uploads.AreWaitingToDecode);
        others.Dispose();
        Assert.Equal(100_000, await waiting);
    }

    [Fact]
    public async Task Long_requests_run_one_after_the_other_while_unread_answers_fill_the_memory_for_large_work()
    {
        _memory.Add(MemoryUse.Answers, _memory.FreeBytesForWork(isSmall: false));
        var uploads = new Uploads(_memory, _never, _time);
        var first = new Client(this, uploads, valueBytes: 500_000);
        var second = new Client(this, uploads, valueBytes: 500_000);

        var lengths = await Task.WhenAll(first.FinishAsync(), second.FinishAsync());

        Assert.All(lengths, length => Assert.Equal(500_000, length));
    }

    [Fact]
    public async Task A_request_needs_no_more_memory_than_its_three_copies()
    {
        _memory.Add(MemoryUse.Keys, _memory.Policy.StoreBytes);
        _memory.Add(MemoryUse.Connections, _memory.FreeBytesForWork(isSmall: true) - (3 * ValueBytes) - 50_000);

        Assert.Equal(ValueBytes, await new Client(this, new Uploads(_memory, _never, _time)).FinishAsync());
    }

    [Fact]
    public async Task A_stalled_upload_ends_only_when_another_needs_its_memory()
    {
        var time = StopTime();
        var timeout = TimeSpan.FromSeconds(10);
        var uploads = new Uploads(_memory, timeout, time);
        var stalled = BeginMany(uploads, MostUploads);
        var betweenMessages = new Client(this, uploads, sendsPart: false);
        time.Advance(2 * timeout);
        Assert.DoesNotContain(stalled, client => client.Reading.IsCompleted);

        _ = new Client(this, uploads);

        var failure = await Assert.ThrowsAsync<EtcdException>(() => stalled[0].Reading.WaitAsync(_never));
        Assert.Equal(GrpcStatus.Unavailable, failure.Status);
        Assert.Equal(1, stalled[0].Connection.Refusals[RefusalCause.StalledClient]);
        Assert.False(betweenMessages.Reading.IsCompleted);
    }

    [Fact]
    public async Task An_upload_has_not_stalled_while_its_input_is_on_its_way()
    {
        var time = StopTime();
        var connection = NewConnection(new Uploads(_memory, _never, _time));
        var upload = new Upload(connection, time);
        var body = new Pipe();
        var reading = upload.ReadAsync(body.Reader, default).AsTask();
        time.Advance(TimeSpan.FromSeconds(9));
        connection.NoteInputOnItsWay();
        time.Advance(TimeSpan.FromSeconds(9));

        upload.EndIfStalled(TimeSpan.FromSeconds(10));

        await body.Writer.WriteAsync(new byte[1]);
        Assert.Equal(1, (await reading).Buffer.Length);
    }

    private FakeTimeProvider StopTime()
    {
        var time = new FakeTimeProvider();
        _time = time;
        return time;
    }

    private List<Client> BeginMany(Uploads uploads, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => new Client(this, uploads))];

    private PortConnection NewConnection(Uploads uploads) =>
        new(new DefaultConnectionContext(), _memory, new RefusalCounts(), uploads, _never, _time);

    /// <summary>A put whose client has sent the first half.</summary>
    private sealed class Client
    {
        private readonly Pipe _body = new(new PipeOptions(pauseWriterThreshold: 0, useSynchronizationContext: false));
        private readonly byte[] _request;

        public Client(
            UploadTests test, Uploads uploads, PortConnection? connection = null, bool isJson = false,
            int valueBytes = ValueBytes, bool sendsPart = true)
        {
            Connection = connection ?? test.NewConnection(uploads);
            var put = new PutRequest { Value = ByteString.CopyFrom(new byte[valueBytes]) };
            _request = isJson ? Encoding.UTF8.GetBytes(JsonText.Format(put)) : [0, 0, 0, 0, 0, .. put.ToByteArray()];
            if (!isJson)
                BinaryPrimitives.WriteInt32BigEndian(_request.AsSpan(1), put.CalculateSize());
            if (sendsPart)
                _ = _body.Writer.WriteAsync(_request.AsMemory(0, _request.Length / 2)).AsTask();
            Reading = ReadAsync(test._memory, isJson);
        }

        public PortConnection Connection { get; }

        /// <summary>Completes with the length of the value.</summary>
        public Task<int> Reading { get; }

        public async Task<int> FinishAsync()
        {
            _body.Writer.Write(_request.AsSpan(_request.Length / 2));
            await _body.Writer.FlushAsync();
            return await Reading.WaitAsync(_never);
        }

        private async Task<int> ReadAsync(MemoryAccount memory, bool isJson)
        {
            using var call = HttpCalls.NewCall(isJson, _body.Reader, Stream.Null, Connection, default);
            call.Memory = new MemoryHold(memory, MemoryUse.Requests);
            call.IsGuaranteed = true;
            var put = await call.ReadAsync(PutRequest.Parser, further: null, default);
            return ((PutRequest)put!).Value.Length;
        }
    }
}
