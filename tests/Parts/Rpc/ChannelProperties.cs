using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>Plays the network and the server for one channel, in any sequence of failures.</summary>
public sealed class ChannelProperties
{
    private const int BodyBytes = 26;

    private static readonly RpcOptions _options = new() { MaxBodyBytes = 2600, MaxRequestsInFlight = 4 };

    public enum Fate { NoRoute, Hang, NoWelcome, Refusal, NewerVersion, WrongGreeting, Reset, WrongFrame }

    [Property(EndSize = 12)]
    public void Each_caller_learns_in_time_whether_its_request_has_left(Round[] rounds) => Rig.Run(async rig =>
    {
        using var peer = new Peer();
        using var channel = Open(rig, peer, _options);
        foreach (var round in rounds)
        {
            peer.Requests = 0;
            Task<RpcResult>[] calls = [CallAsync(channel), CallAsync(channel)];

            await PlayAsync(rig, peer, round);

            var isSilent = round.Fate is Fate.Hang or Fate.NoWelcome;
            await rig.UntilAsync(() => calls[^1].IsCompleted, isSilent ? TimeSpan.FromMinutes(10) : Rig.Ms(1));
            var unsent = round.Fate == Fate.Refusal ? RpcOutcome.Refused : RpcOutcome.NotSent;
            Assert.Equal(round.Fate >= Fate.Reset ? calls.Length : 0, peer.Requests);
            foreach (var call in calls)
                Assert.Equal(peer.Requests > 0 ? RpcOutcome.ConnectionLost : unsent, (await call).Outcome);
            Assert.Null(peer.Handler);
            Assert.False(channel.IsOpen);
            await rig.SleepAsync(_options.MaxBackoff);
        }

        channel.Dispose();
        Assert.All(peer.Dials, dial => Assert.True(dial.Result.Task.IsCompleted || dial.Stop.IsCancellationRequested));
    });

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3 * (Frame.HeaderBytes + BodyBytes), 3)]
    [InlineData(int.MaxValue, 4)]
    public void Calls_share_one_dial_and_wait_within_the_limits(int mostBytes, int waiting) => Rig.Run(async rig =>
    {
        using var peer = new Peer();
        using var channel = Open(rig, peer, _options with { MaxWaitingBytes = mostBytes });

        var calls = Enumerable.Range(0, 9).Select(_ => CallAsync(channel)).ToList();
        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(waiting, calls.Count(call => !call.IsCompleted));
        Assert.Single(peer.Dials);
    });

    private static RpcChannel Open(Rig rig, Peer peer, RpcOptions options) =>
        new(rig.Platform with { Network = peer }, new("c", NodeId.None), "n1", NodeId.None, options);

    private static Task<RpcResult> CallAsync(RpcChannel channel) =>
        channel.CallAsync(default(Route), new byte[BodyBytes], TimeSpan.FromHours(1), default);

    private static async Task PlayAsync(Rig rig, Peer peer, Round round)
    {
        if (round.Fate != Fate.Hang)
            peer.Dials[^1].Result.SetResult(round.Fate == Fate.NoRoute ? new(null, "no route") : new(peer));
        await rig.SleepAsync(Rig.Ms(1));
        if (round.Fate >= Fate.Reset)
            peer.Handler!.Received(Hello.WriteWelcome(new(), ProtocolVersions.Supported.Newest));
        switch (round.Fate)
        {
            case Fate.Refusal:
                peer.Handler!.Received(Hello.WriteRefusal(new(), "not here"));
                break;
            case Fate.NewerVersion:
                peer.Handler!.Received(Hello.WriteWelcome(new(), version: 99));
                break;
            case Fate.WrongGreeting or Fate.WrongFrame:
                peer.Handler!.Received(WrongFrame(round));
                break;
            case Fate.Reset:
                peer.Handler!.Closed("reset");
                break;
        }
    }

    /// <summary>A frame that no server sends, or the beginning of one that is too long.</summary>
    private static byte[] WrongFrame(Round round)
    {
        FrameKind[] kinds = [FrameKind.Request, FrameKind.Response, FrameKind.Rejection];
        var mostBytes = round.Fate == Fate.WrongGreeting ? Hello.MaxBodyBytes : _options.MaxBodyBytes;
        var frame = new byte[Frame.HeaderBytes + 1 + (round.IsTooLong ? mostBytes : 0)];
        Frame.Seal(frame, kinds[round.Kind % kinds.Length], default, 0);
        return frame[..(Frame.HeaderBytes + 1)];
    }

    public sealed record Round(Fate Fate, byte Kind, bool IsTooLong);

    private sealed class Peer : INetwork, IConnection
    {
        public List<(TaskCompletionSource<ConnectResult> Result, CancellationToken Stop)> Dials { get; } = [];

        /// <summary>The channel's side of the connection; null while there is none.</summary>
        public IConnectionHandler? Handler { get; private set; }

        public int Requests { get; set; }

        public string RemoteAddress => "n1";

        public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken)
        {
            Dials.Add((new(), cancellationToken));
            return new(Dials[^1].Result.Task);
        }

        public IDisposable Listen(string address, Action<IConnection> accept) => throw new NotSupportedException();

        public void Start(IConnectionHandler handler) => Handler = handler;

        public bool Send(ReadOnlySpan<byte> frames)
        {
            var reader = new FrameReader(_options.MaxBodyBytes);
            while (reader.TryRead(ref frames, out var frame) && frame.Kind == FrameKind.Request)
                Requests++;
            return true;
        }

        public void Dispose() => Handler = null;
    }
}
