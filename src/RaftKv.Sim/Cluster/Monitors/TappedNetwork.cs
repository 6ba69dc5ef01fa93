using RaftKv.Platform;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>Sees the frames of one connection, as its process does.</summary>
internal interface IFrameTap
{
    /// <summary>Called before the process gets the frame.</summary>
    void Receiving(in Frame frame);

    void Sending(in Frame frame);
}

/// <summary>A network that shows the frames of each accepted connection to a tap.</summary>
internal sealed class TappedNetwork(INetwork network, Func<IConnection, IFrameTap> tapOf) : INetwork
{
    /// <summary>Gets the address of each attempt to connect, and returns its tap; null: these have none.</summary>
    public Func<string, IFrameTap>? TapOfDialled { get; init; }

    public IDisposable Listen(string address, Action<IConnection> accept) =>
        network.Listen(address, connection => accept(new Tapped(connection, tapOf(connection))));

    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        TapOfDialled is null
            ? network.ConnectAsync(address, cancellationToken)
            : ConnectAsync(address, TapOfDialled(address), cancellationToken);

    private async ValueTask<ConnectResult> ConnectAsync(
        string address, IFrameTap tap, CancellationToken cancellationToken)
    {
        var result = await network.ConnectAsync(address, cancellationToken);
        return result.Connection is { } connection ? result with { Connection = new Tapped(connection, tap) } : result;
    }

    private sealed class Tapped(IConnection connection, IFrameTap tap) : IConnection, IConnectionHandler
    {
        private readonly FrameReader _incoming = new(Frame.DefaultMaxBodyBytes);
        private readonly FrameReader _outgoing = new(Frame.DefaultMaxBodyBytes);
        private IConnectionHandler? _handler;

        public string RemoteAddress => connection.RemoteAddress;

        public bool MayBeServer => connection.MayBeServer;

        public bool IsVerified => connection.IsVerified;

        public string? PeerName => connection.PeerName;

        public int UnsentBytes => connection.UnsentBytes;

        public void Start(IConnectionHandler handler)
        {
            _handler = handler;
            connection.Start(this);
        }

        public bool Send(ReadOnlySpan<byte> frames)
        {
            var rest = frames;
            while (_outgoing.TryRead(ref rest, out var frame))
                tap.Sending(frame);
            return connection.Send(frames);
        }

        public void Received(ReadOnlySpan<byte> bytes)
        {
            var rest = bytes;
            while (_incoming.TryRead(ref rest, out var frame))
                tap.Receiving(frame);
            _handler!.Received(bytes);
        }

        public void Closed(string reason) => _handler!.Closed(reason);

        public void Dispose() => connection.Dispose();
    }
}
