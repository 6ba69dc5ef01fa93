using FsCheck.Xunit;
using Microsoft.AspNetCore.Connections;
using RaftKv.Etcd.Connections;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>Requests of any sizes and speeds stay within their memory, all get in, and none leaves anything.</summary>
public sealed class AdmissionProperties
{
    private static readonly TimeSpan _stallTimeout = TimeSpan.FromMinutes(1);

    public enum Ending { Completes, StaysOpen, IsRefused, IsReset }

    [Property(MaxTest = 100, EndSize = 50)]
    public void Uploads_that_fill_their_memory_all_end(Sender[] senders) => Rig.Run(async rig =>
    {
        const long MostBytes = 256 * Sender.UnitBytes;
        var time = rig.Platform.Time;
        var memory = new MemoryAccount(40 * MostBytes);
        var uploads = new Uploads(memory, _stallTimeout, time);
        var begun = new List<Upload>();

        await Task.WhenAll(senders.Select(SendAsync));

        Assert.Equal(0, memory.TotalBytes);

        async Task SendAsync(Sender sender)
        {
            const int Chunks = 4;
            await rig.SleepAsync(Rig.Ms(sender.BeginsAtMs));
            using var gone = new CancellationTokenSource(sender.Patience, time);
            using var call = new MemoryHold(memory, MemoryUse.Requests);
            var connection = new PortConnection(
                new DefaultConnectionContext(), memory, new RefusalCounts(), uploads, _stallTimeout, time);
            var upload = uploads.Add(connection);
            begun.Add(upload);
            try
            {
                for (var chunks = 1; chunks <= Chunks; chunks++)
                {
                    var bytes = sender.AnnouncesLength ? sender.Bytes : sender.Bytes * chunks / Chunks;
                    if (bytes > upload.Bytes && !uploads.TryReserve(upload, bytes))
                        Assert.True(await uploads.WaitToArriveAsync(upload, bytes, connection, gone.Token));
                    Assert.InRange(begun.Sum(each => each.Bytes), bytes, memory.Policy.UploadBytes + MostBytes);
                    await rig.SleepAsync(Rig.Ms(sender.MsPerChunk));
                }

                Assert.True(await uploads.WaitToDecodeAsync(upload, call, 3 * sender.Bytes, gone.Token));
                Assert.InRange(memory.BytesOf(MemoryUse.Requests), sender.Bytes, memory.ShareOf(MemoryUse.Requests));
            }
            catch (OperationCanceledException) when (gone.IsCancellationRequested)
            {
                // The client has left the line.
            }

            uploads.Remove(upload);
            await rig.SleepAsync(Rig.Moment);
        }
    });

    [Fact]
    public void One_long_put_passes_short_requests_that_wait_behind_unread_answers() => Rig.Run(async rig =>
    {
        var time = rig.Platform.Time;
        var memory = new MemoryAccount(200 << 20);
        memory.Add(MemoryUse.Answers, memory.UnreservedBytes);
        var uploads = new Uploads(memory, _stallTimeout, time);
        var connection = new PortConnection(
            new DefaultConnectionContext(), memory, new RefusalCounts(), uploads, _stallTimeout, time);

        Task<bool>[] calls = [Decode(200_000), Decode(200_000), Decode(3_000_000), Decode(3_000_000)];
        var admitted = await Task.WhenAll(calls);

        Assert.Equal([true, false, true, false], admitted);

        Task<bool> Decode(long bytes) => uploads.WaitToDecodeAsync(
            uploads.Add(connection), new MemoryHold(memory, MemoryUse.Requests), bytes, CancellationToken.None);
    });

    [Property(MaxTest = 100, EndSize = 60)]
    public void Each_request_gets_a_stream_and_all_streams_expire(Request[] requests) => Rig.Run(async rig =>
    {
        var memory = new MemoryAccount(50 * StreamBudget.StreamBytes);
        var budget = new StreamBudget(memory);
        var running = new List<Task>();

        await Task.WhenAll(requests.GroupBy(request => request.IsOnFirstConnection).Select(SendAsync));
        await Task.WhenAll(running);
        await rig.SleepAsync(2 * ConnectionStreams.KeepTime);

        Assert.Equal(0, memory.TotalBytes);
        using var later = new ConnectionStreams(budget, memory, rig.Platform.Time);
        var opened = Enumerable.Range(1, 100).Count(later.TryOpen);
        Assert.Equal(memory.Policy.StreamBytes, opened * StreamBudget.StreamBytes);

        async Task SendAsync(IEnumerable<Request> ofConnection)
        {
            var streams = new ConnectionStreams(budget, memory, rig.Platform.Time);
            foreach (var (index, request) in ofConnection.Index())
            {
                var began = rig.Now;
                while (!streams.TryOpen(index + 1))
                    await streams.WaitAsync();
                Assert.InRange((rig.Now - began).TotalSeconds, 0, 2);
                if (request.Ending != Ending.IsReset)
                    running.Add(CallAsync(rig, streams, index + 1, request));
            }
        }
    });

    [Property(MaxTest = 100, EndSize = 100)]
    public void Short_calls_stay_within_the_budget_of_streams(byte[] first, byte[] second) => Rig.Run(async rig =>
    {
        var memory = new MemoryAccount(50 * StreamBudget.StreamBytes);
        var budget = new StreamBudget(memory);
        var most = (memory.Policy.StreamBytes / StreamBudget.StreamBytes) + PortConnection.GuaranteedCalls;
        var calls = new List<Task>();

        await Task.WhenAll(SendAsync(first), SendAsync(second));

        async Task SendAsync(byte[] milliseconds)
        {
            var streams = new ConnectionStreams(budget, memory, rig.Platform.Time);
            foreach (var (index, length) in milliseconds.Index())
            {
                while (!streams.TryOpen(index + 1))
                    await streams.WaitAsync();
                calls.Add(CallAsync(rig, streams, index + 1, new Request(true, Ending.Completes, length, false)));
                Assert.InRange(calls.Count(call => !call.IsCompleted), 0, most);
            }
        }
    });

    private static async Task CallAsync(Rig rig, ConnectionStreams streams, int id, Request request)
    {
        streams.BeginCall(id);
        if (request.Ending == Ending.StaysOpen)
            streams.BeginWaiting();
        await rig.SleepAsync(Rig.Ms(request.IsSlow ? 100 * request.Length : request.Length));
        if (request.Ending == Ending.IsRefused)
            streams.AddDraining();
        streams.EndCall(wasWaiting: request.Ending == Ending.StaysOpen);
    }

    public sealed record Sender(byte Size, byte BeginsAtMs, byte MsPerChunk, byte Kind)
    {
        /// <summary>With so much memory, the line has a place for every sender.</summary>
        public const long UnitBytes = 100_000;

        public long Bytes => (256 - Size) * UnitBytes;

        public bool AnnouncesLength => Kind % 4 == 1;

        public TimeSpan Patience => Kind % 5 == 4 ? Rig.Ms(2 * MsPerChunk) : Timeout.InfiniteTimeSpan;
    }

    public sealed record Request(bool IsOnFirstConnection, Ending Ending, byte Length, bool IsSlow);
}
