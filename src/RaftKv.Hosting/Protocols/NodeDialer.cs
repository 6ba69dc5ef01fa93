using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Hosting.Protocols;

/// <summary>Connects to one server whenever there is something to send to it.</summary>
internal sealed class NodeDialer(NodeConnections owner, NodePlatform platform, string server, string address)
{
    private readonly Backoff _backoff = new(owner.Options.MinBackoff, owner.Options.MaxBackoff, platform.Entropy);
    private readonly GrowingTimeout _timeout = new(owner.Options.ConnectTimeout);
    private readonly List<OutgoingFrame> _waiting = [];
    private NodeConnection? _connection;
    private long _waitingBytes;
    private long? _dialledAt;

    public void Send(OutgoingFrame frame)
    {
        if (_connection is { IsOpen: true })
        {
            _connection.Send(frame);
            return;
        }

        if (_waiting.Count > 0 && _waitingBytes + frame.Bytes.Length > owner.Options.MaxWaitingBytes)
            return;
        _waiting.Add(frame);
        _waitingBytes += frame.Bytes.Length;
        if (_waiting.Count == 1)
            Dial();
    }

    /// <summary>Makes one attempt. If it fails, the waiting frames are lost.</summary>
    private async void Dial()
    {
        // A server that accepts connections and closes them at once must be spared, too.
        var since = _dialledAt is { } at ? platform.Time.GetElapsedTime(at) : TimeSpan.MaxValue;
        if (since > owner.Options.MaxBackoff * 2)
            _backoff.Reset();
        else
            await Task.Delay(_backoff.Next(), platform.Time);
        using var limit = new CancellationTokenSource(_timeout.Current, platform.Time);
        var result = owner.IsDisposed ? default : await platform.Network.ConnectAsync(address, limit.Token);
        _dialledAt = platform.Time.GetTimestamp();
        OutgoingFrame[] frames = [new Greeting(owner.Name, server).ToFrame(), .. _waiting];
        _waiting.Clear();
        _waitingBytes = 0;
        if (result.Connection is not { MayBeServer: true } connection || owner.IsDisposed)
        {
            result.Connection?.Dispose();
            if (limit.IsCancellationRequested)
                _timeout.Grow();
            owner.WarnOfDial($"{server} at {address}", result.Problem ?? "it has no certificate of a server");
            return;
        }

        _timeout.Reset();
        _connection = owner.Add(connection, server);
        Array.ForEach(frames, _connection.Send);
    }
}
