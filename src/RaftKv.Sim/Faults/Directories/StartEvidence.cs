using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Faults;

/// <summary>The network of one process without data. It records what has reached the process from a cluster.</summary>
internal sealed class StartEvidence : INetwork
{
    private readonly SimWorld _world;
    private readonly TappedNetwork _network;
    private readonly TimeSpan _patience;
    private readonly List<(TimeSpan At, string Sign)> _signs = [];

    /// <param name="world">The world.</param>
    /// <param name="network">The real network of the process.</param>
    /// <param name="patience">The time after a dial in which the process certainly waits for the answer.</param>
    public StartEvidence(SimWorld world, INetwork network, TimeSpan patience)
    {
        _world = world;
        _patience = patience;
        _network = new TappedNetwork(network, TapOfAccepted) { TapOfDialled = TapOfDialled };
        BeganAt = world.Now;
    }

    /// <summary>The addresses that the options name.</summary>
    public required IReadOnlyList<string> Named { get; init; }

    public TimeSpan BeganAt { get; }

    /// <summary>When the process closed its first listener, because it had decided how to start.</summary>
    public TimeSpan? DecidedAt { get; private set; }

    public HashSet<string> Dialled { get; } = [];

    /// <summary>When a named member of a running cluster first gave its status.</summary>
    public TimeSpan? ToldAt { get; private set; }

    /// <summary>A sign of a cluster from some time before the decision; null if there was none.</summary>
    public string? SignWithin(TimeSpan time) =>
        _signs.FindLast(sign => sign.At < DecidedAt && sign.At > DecidedAt - time).Sign;

    public IDisposable Listen(string address, Action<IConnection> accept) =>
        new Listener(_network.Listen(address, accept), () => DecidedAt ??= _world.Now);

    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        _network.ConnectAsync(address, cancellationToken);

    private Tap TapOfDialled(string address)
    {
        Dialled.Add(address);
        var deadline = _world.Now + _patience;
        return new Tap((in frame) =>
        {
            if (_world.Now < deadline && Named.Contains(address))
                NoteAnswer(address, frame);
        });
    }

    private Tap TapOfAccepted(IConnection connection)
    {
        var isOfCluster = false;
        return new Tap((in frame) =>
        {
            isOfCluster |= frame.Kind == FrameKind.Hello && Hello.TryRead(frame.Body, out var hello, out _)
                && hello.From != NodeId.None && hello.Incarnation != 0;
            if (isOfCluster && DecidedAt is null)
                _signs.Add((_world.Now, $"{connection.RemoteAddress} has called it"));
        });
    }

    private void NoteAnswer(string address, in Frame frame)
    {
        var refused = $"{address} has refused it";
        if (frame.Kind == FrameKind.HelloReply && Hello.TryReadReply(frame.Body, out _, out var refusal, out _)
            && refusal is not null)
            _signs.Add((_world.Now, refused));
        if (frame.Kind != FrameKind.Response || !ReplyCodec.TryRead(frame.Body, out var reply, out _))
            return;
        if (reply.Server is { Configuration.Founding: not 0, Term.Value: > 0 })
            ToldAt ??= _world.Now;
        // The member has been replaced or corrected since its refusal, and says itself that it knows no cluster.
        if (reply.Server is { Term.Value: 0, IsStarting: false })
            _signs.RemoveAll(sign => sign.Sign == refused);
    }

    private delegate void Receive(in Frame frame);

    private sealed class Tap(Receive receive) : IFrameTap
    {
        public void Receiving(in Frame frame) => receive(frame);

        public void Sending(in Frame frame)
        {
        }
    }

    private sealed class Listener(IDisposable listener, Action closed) : IDisposable
    {
        public void Dispose()
        {
            closed();
            listener.Dispose();
        }
    }
}
