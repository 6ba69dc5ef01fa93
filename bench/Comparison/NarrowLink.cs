using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Proxies on loopback whose connections share one bandwidth, in both directions. A limit for each proxy would treat
/// the systems differently, because RaftKv's senders dial, and etcd's receivers do.
/// </summary>
internal sealed class NarrowLink(double bitsPerSecond) : IDisposable
{
    private const int ChunkBytes = 32 * 1024;

    /// <summary>The link makes up for a timer that is late by so much.</summary>
    private static readonly TimeSpan _slack = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource _end = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Lock _lock = new();
    private TimeSpan _busyUntil;

    /// <summary>Starts a proxy for a port.</summary>
    /// <returns>The proxy's port.</returns>
    public int Forward(int target)
    {
        var port = LoopbackPorts.First(1);
        _ = AcceptAsync(port, target, _end.Token);
        return port;
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }

    private async Task AcceptAsync(int port, int target, CancellationToken end)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        while (!end.IsCancellationRequested)
            _ = RelayAsync(await listener.AcceptTcpClientAsync(end), target, end);
    }

    /// <summary>A failure or the end of either side closes both connections.</summary>
    private async Task RelayAsync(TcpClient accepted, int target, CancellationToken end)
    {
        using var caller = accepted;
        caller.NoDelay = true;
        using var server = new TcpClient { NoDelay = true };
        await server.ConnectAsync(IPAddress.Loopback, target, end);
        await Task.WhenAny(
            CopyAsync(caller.GetStream(), server.GetStream(), end),
            CopyAsync(server.GetStream(), caller.GetStream(), end));
    }

    private async Task CopyAsync(Stream from, Stream to, CancellationToken end)
    {
        var buffer = new byte[ChunkBytes];
        while (await from.ReadAsync(buffer, end) is > 0 and var length)
        {
            var wait = Reserve(length);
            if (wait > TimeSpan.Zero)
                await Task.Delay(wait, end);
            await to.WriteAsync(buffer.AsMemory(0, length), end);
        }
    }

    /// <returns>The time until the bytes have passed the link.</returns>
    private TimeSpan Reserve(int bytes)
    {
        lock (_lock)
        {
            var now = _clock.Elapsed;
            if (_busyUntil < now - _slack)
                _busyUntil = now - _slack;
            _busyUntil += TimeSpan.FromSeconds(bytes * 8 / bitsPerSecond);
            return _busyUntil - now;
        }
    }
}
