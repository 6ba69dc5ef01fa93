using RaftKv.Hosting.Sockets;
using Xunit;

namespace RaftKv.Parts.Hosting;

public sealed class SocketSendQueueTests
{
    private readonly SocketSendQueue _queue = new(64 << 20);

    [Fact]
    public void Messages_leave_the_queue_once_and_in_order()
    {
        Assert.False(_queue.TryTake(out _));
        Assert.True(_queue.TryAdd([1, 2, 3]));
        Assert.True(_queue.TryTake(out var first));
        Assert.True(_queue.TryAdd([4]));
        Assert.Equal([1, 2, 3], first.ToArray());
        _queue.Sent(2);
        Assert.True(_queue.TryTake(out var rest));
        Assert.Equal([3], rest.ToArray());
        _queue.Sent(1);
        Assert.True(_queue.TryTake(out var second));
        Assert.Equal([4], second.ToArray());
        _queue.Sent(1);
        Assert.False(_queue.TryTake(out _));
    }

    [Fact]
    public void A_message_larger_than_the_limit_is_sent_alone()
    {
        var message = new byte[(64 << 20) + 1];
        Assert.True(_queue.TryAdd(message));
        Assert.Equal(message.Length, _queue.Bytes);
        while (_queue.TryTake(out var taken))
            _queue.Sent(taken.Length);
        Assert.Equal(0, _queue.Bytes);
        Assert.True(_queue.TryAdd([1]));
    }

    [Fact]
    public void Bursts_of_large_messages_reuse_their_buffers()
    {
        var message = new byte[1_000_000];
        Burst();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 10; i++)
            Burst();
        // Ten bursts of 16 MB.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 48_000_000);

        void Burst()
        {
            for (var i = 0; i < 16; i++)
            {
                message.AsSpan().Fill((byte)i);
                Assert.True(_queue.TryAdd(message));
            }

            var sent = 0;
            while (_queue.TryTake(out var bytes))
            {
                Assert.Equal(sent / message.Length, bytes.Span[0]);
                Assert.Equal((sent + bytes.Length - 1) / message.Length, bytes.Span[^1]);
                // The operating system accepts any number of bytes.
                var taken = Math.Min(bytes.Length, 200_000);
                sent += taken;
                _queue.Sent(taken);
            }

            Assert.Equal((16 * message.Length, 0), (sent, _queue.Bytes));
        }
    }

    [Fact]
    public void Batches_of_changing_sizes_reuse_their_buffers()
    {
        const int Rounds = 100;
        var message = new byte[200_000];
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < Rounds; i++)
        {
            Send(40_000);
            Send(100_000);
            Send(200_000);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Rounds * 40_000);

        void Send(int bytes)
        {
            Assert.True(_queue.TryAdd(message.AsSpan(0, bytes)));
            while (_queue.TryTake(out var taken))
                _queue.Sent(taken.Length);
        }
    }

    [Fact]
    public void A_closed_send_queue_returns_its_buffers()
    {
        var message = new byte[8_000_000];
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 20; i++)
        {
            var queue = new SocketSendQueue(int.MaxValue);
            Assert.True(queue.TryAdd(message));
            Assert.True(queue.TryTake(out _));
            queue.Clear();
            Assert.Equal(0, queue.Bytes);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 40_000_000);
    }
}
