using Microsoft.Extensions.Logging;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// Keeps the open connections of a network in step with its certificates. It ends those whose peer has lost its trust.
/// A node also replaces its own links after a renewal, so that they outlast the old authority. Use it on the loop only.
/// </summary>
internal sealed class TrustMonitor : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(5);

    /// <summary>The least time for a server to refuse a certificate, and for the link before to come back.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly SocketNetwork _network;
    private readonly TlsCredentials _credentials;
    private readonly TimeProvider _time;
    private readonly ThrottledWarnings _closings;
    private readonly ThrottledWarnings _kept;
    private readonly ITimer _timer;
    private bool _isRedialling;
    private bool _isDisposed;

    public TrustMonitor(SocketNetwork network, TlsCredentials credentials, TimeProvider time, ILogger log)
    {
        (_network, _credentials, _time) = (network, credentials, time);
        _closings = new ThrottledWarnings(log, time, "Closed the connection with");
        _kept = new ThrottledWarnings(log, time, "A new connection fails, so this node keeps its old one to");
        _timer = time.CreateTimer(_ => Check(), null, _interval, Timeout.InfiniteTimeSpan);
    }

    public void Dispose()
    {
        _isDisposed = true;
        _timer.Dispose();
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Check()
    {
        await Task.Run(_credentials.Current);
        if (_isDisposed)
            return;
        _timer.Change(_interval, Timeout.InfiniteTimeSpan);
        foreach (var connection in _network.Connections)
        {
            var isClient = connection is { DialledAddress: null, MayBeServer: false };
            if (connection.Handshake is not { } done || _credentials.WhyRevoked(done.Peer, isClient) is not { } reason)
                continue;
            _closings.Add(connection.RemoteAddress, reason);
            connection.Close(reason);
        }

        if (!_credentials.IsNode || _isRedialling)
            return;
        _isRedialling = true;
        foreach (var link in _network.Connections)
        {
            if (link is { DialledAddress: { } address, Handshake: { } done } && _credentials.IsOutdated(done))
                await RedialAsync(link, address);
        }

        _isRedialling = false;
    }

    /// <summary>Closes a link, so that its owner dials again. The peer may lack the new CA, so try first.</summary>
    private async Task RedialAsync(SocketConnection link, string address)
    {
        var began = _time.GetTimestamp();
        using var deadline = new CancellationTokenSource(_network.PeerTimeout, _time);
        var (trial, problem) = await _network.ConnectAsync(address, deadline.Token);
        using (trial)
        {
            var outcome = new Trial();
            trial?.Start(outcome);
            // A server judges the dialler's certificate after the handshake, and then hangs up.
            await Task.Delay(_pause + _time.GetElapsedTime(began), _time);
            problem ??= outcome.Problem;
        }

        if (link.Handshake is null)
            return;
        if (problem is null)
            link.Close("the certificates have changed");
        else
            _kept.Add(address, problem);
    }

    private sealed class Trial : IConnectionHandler
    {
        public string? Problem { get; private set; }

        public void Received(ReadOnlySpan<byte> bytes)
        {
        }

        public void Closed(string reason) => Problem = reason;
    }
}
