using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;
using static RaftKv.Sim.Parts.Rig;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Plays the network and the server for one channel, in any sequence of failures. The channel must wait as long as its
/// options say, keep its limits, and tell each caller truly whether its request has left.
/// </summary>
internal sealed class DiallerDrill(Rig rig) : INetwork, IConnection
{
    private const int BodyBytes = 26;

    private readonly RpcOptions _options = new()
    {
        ConnectTimeout = Ms(rig.Any(100, 20_000)),
        MinBackoff = Ms(20),
        MaxBackoff = Ms(rig.Any(20, 100)),
        MaxBodyBytes = BodyBytes * 100,
        MaxRequestsInFlight = rig.Any(2, 4),
        MaxWaitingBytes = rig.Any(1, 3 * (Frame.HeaderBytes + BodyBytes)),
    };

    private readonly List<(TaskCompletionSource<ConnectResult> Result, CancellationToken Stop)> _dials = [];
    private readonly List<ulong> _requests = [];
    private IConnectionHandler? _handler;
    private int _failures;
    private int _missedWelcomes;
    private int _overdueDials;

    public string RemoteAddress => "n1";

    public async Task RunAsync()
    {
        var self = new RpcIdentity(SimCluster.ClusterId, NodeId.None);
        var channel = new RpcChannel(rig.Platform with { Network = this }, self, "n1", NodeId.None, _options);
        for (var rounds = 0; rounds < 12; rounds++)
        {
            var calls = Dial(channel);
            var outcome = rig.OneIn(3) ? await FailToConnectAsync(calls) : await ConnectAsync(channel, calls);
            await RequireAsync(outcome, calls);
            rig.Require(_handler is null && !channel.IsOpen, "a failed connection stays open");
            await RequirePauseAsync(channel, outcome);
            await EndOverdueDialAsync();
        }

        rig.Between("the number of warnings of one refusal", rig.Lines.Count, 0, 1);
        var last = Dial(channel);
        channel.Dispose();
        await RequireAsync(RpcOutcome.ConnectionLost, last);
        rig.Require(_dials[^1].Stop.IsCancellationRequested, "a disposed channel goes on dialling");
    }

    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken)
    {
        _dials.Add((new TaskCompletionSource<ConnectResult>(), cancellationToken));
        return new ValueTask<ConnectResult>(_dials[^1].Result.Task);
    }

    public IDisposable Listen(string address, Action<IConnection> accept) => throw new NotSupportedException();

    public void Start(IConnectionHandler handler) => _handler = handler;

    public bool Send(ReadOnlySpan<byte> frames)
    {
        var reader = new FrameReader(_options.MaxBodyBytes);
        while (reader.TryRead(ref frames, out var frame) && frame.Kind == FrameKind.Request)
            _requests.Add(frame.Correlation);
        return true;
    }

    public void Dispose() => _handler = null;

    private static Task<RpcResult> CallAsync(
        RpcChannel channel, int bytes = BodyBytes, CancellationToken stop = default) =>
        channel.CallAsync(default(Route), new byte[bytes], TimeSpan.FromHours(1), stop);

    private static TimeSpan Doubled(TimeSpan first, int times, TimeSpan most) =>
        first > most ? first : Shorter(first * (1 << times), most);

    /// <summary>Makes more calls than may wait for a connection.</summary>
    /// <returns>Those that wait.</returns>
    private Task<RpcResult>[] Dial(RpcChannel channel)
    {
        _dials.Clear();
        _requests.Clear();
        var calls = Enumerable.Range(0, 5).Select(_ => CallAsync(channel)).Where(call => !call.IsCompleted).ToArray();
        var fitting = Math.Max(1, _options.MaxWaitingBytes / (Frame.HeaderBytes + BodyBytes));
        rig.Equal("the number of waiting calls", calls.Length, Math.Min(fitting, _options.MaxRequestsInFlight));
        rig.Equal("the number of dials", _dials.Count, 1);
        return calls;
    }

    private async Task<RpcOutcome> FailToConnectAsync(Task<RpcResult>[] calls)
    {
        var began = rig.Now;
        var hangs = rig.OneIn(2);
        if (!hangs)
            _dials[0].Result.SetResult(new ConnectResult(null, "no route"));
        rig.Says("the reason", (await calls[0]).Reason, hangs ? "took more than" : "no route");
        rig.Equal("the wait for a connection", rig.Now - began, hangs ? _options.ConnectTimeout : TimeSpan.Zero);
        return RpcOutcome.NotSent;
    }

    private async Task<RpcOutcome> ConnectAsync(RpcChannel channel, Task<RpcResult>[] calls)
    {
        var began = rig.Now;
        _overdueDials = 0;
        _dials[0].Result.SetResult(new ConnectResult(this));
        await rig.SleepAsync(Ms(7));
        switch (rig.Below(4))
        {
            case 0:
                await calls[0];
                var timeout = Doubled(_options.ConnectTimeout, _missedWelcomes++, TimeSpan.FromMinutes(2));
                rig.Equal("the wait for a welcome", rig.Now - began, timeout);
                return RpcOutcome.NotSent;
            case 1:
                _handler!.Received(Hello.WriteRefusal(new FrameWriter(), "not here"));
                rig.Says("the warning", $"{rig.Lines.FirstOrDefault()}", "not here");
                return RpcOutcome.Refused;
            case 2:
                _handler!.Received(
                    rig.OneIn(2) ? Hello.WriteWelcome(new(), version: 99) : WrongFrame(Hello.MaxBodyBytes));
                return RpcOutcome.NotSent;
            default:
                await ServeAsync(channel, calls);
                return RpcOutcome.ConnectionLost;
        }
    }

    private async Task ServeAsync(RpcChannel channel, Task<RpcResult>[] calls)
    {
        _failures = 0;
        _missedWelcomes = 0;
        _handler!.Received(Hello.WriteWelcome(new FrameWriter(), ProtocolVersions.Supported.Newest));
        rig.Equal("the time to open", channel.TimeToOpen, Ms(7));
        rig.Equal("the number of sent requests", _requests.Count, calls.Length);
        _handler.Received(ReplyCodec.WriteRejection(new FrameWriter(), _requests[0], "not now"));
        await RequireAsync(RpcOutcome.Rejected, calls[0]);
        await RequireAsync(RpcOutcome.TooLarge, CallAsync(channel, _options.MaxBodyBytes + 1));
        using var stop = new CancellationTokenSource();
        var cancelled = CallAsync(channel, _options.MaxBodyBytes, stop.Token);
        stop.Cancel();
        await RequireAsync(RpcOutcome.Cancelled, cancelled);
        await RequireAsync(RpcOutcome.NotSent, CallAsync(channel, stop: stop.Token));
        calls[0] = CallAsync(channel);
        await rig.SleepAsync(TimeSpan.FromMinutes(3));
        rig.Require(channel.IsOpen, "a welcomed connection is given up");
        if (rig.OneIn(2))
            _handler.Closed("reset");
        else
            _handler.Received(WrongFrame(_options.MaxBodyBytes));
    }

    /// <summary>A frame that no server sends, or the beginning of one that is too long.</summary>
    private byte[] WrongFrame(int mostBytes)
    {
        var frame = new byte[Frame.HeaderBytes + rig.Any(1, mostBytes + 1)];
        Frame.Seal(frame, rig.Any(FrameKind.Request, FrameKind.Response, FrameKind.Rejection), default, 0);
        return frame[..(Frame.HeaderBytes + 1)];
    }

    private async Task RequirePauseAsync(RpcChannel channel, RpcOutcome failure)
    {
        var longest = Doubled(_options.MinBackoff, _failures++, _options.MaxBackoff);
        await rig.SleepAsync((longest / 2) - Ms(1));
        await RequireAsync(failure == RpcOutcome.Refused ? failure : RpcOutcome.NotSent, CallAsync(channel));
        await rig.SleepAsync((longest / 2) + Ms(1));
    }

    /// <summary>A dial that has timed out may only be slow, so it gets eight times as long, and then more.</summary>
    private async Task EndOverdueDialAsync()
    {
        var (result, stop) = _dials[0];
        if (result.Task.IsCompleted)
            return;
        var timeout = Doubled(_options.ConnectTimeout * 8, _overdueDials++, TimeSpan.FromMinutes(2));
        await rig.SleepAsync(timeout - _options.MaxBackoff - Ms(1));
        rig.Require(!stop.IsCancellationRequested, "a slow dial is given up early");
        await rig.UntilAsync("the end of a slow dial", () => stop.IsCancellationRequested, _options.MaxBackoff);
    }

    private async Task RequireAsync(RpcOutcome outcome, params Task<RpcResult>[] calls)
    {
        await Task.Yield();
        foreach (var call in calls)
            rig.Equal("the outcome of a call", call.IsCompleted ? (await call).Outcome : null, outcome);
    }
}
