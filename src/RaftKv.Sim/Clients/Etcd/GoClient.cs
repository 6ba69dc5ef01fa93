using Google.Protobuf;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// Chooses members and repeats calls as etcd's Go client does. It knows all members, and not their health: it only
/// leaves out a process that refuses connections or answers no ping.
/// </summary>
/// <param name="host">The client's host.</param>
/// <param name="members">The hosts of the members.</param>
/// <param name="timeout">Their election timeout.</param>
/// <param name="open">Begins a call at the member in some position.</param>
internal sealed class GoClient(
    SimNode host, IReadOnlyList<SimNode> members, TimeSpan timeout, Func<IMessage, int, ClientCall> open)
{
    private const int MostAttempts = 100;

    /// <summary>The pings of the connection notice a process that hangs after so many election timeouts.</summary>
    private const int TimeoutsOfKeepAlive = 3;

    private static readonly TimeSpan _backoff = TimeSpan.FromMilliseconds(25);

    private readonly List<(ClientCall Call, int Generation)> _calls = [];
    private readonly int[] _missedPings = new int[members.Count];
    private bool _isPinging;

    /// <summary>Raised for each attempt.</summary>
    public event Action<Exchange>? Opened;

    /// <summary>The member that gets the next call, if it is connected.</summary>
    public int Turn { get; set; }

    private TimeProvider Time => host.Platform!.Time;

    /// <summary>Begins a call at the next member in turn.</summary>
    public ClientCall Open(IMessage request)
    {
        var order = Enumerable.Range(Turn, members.Count).Select(turn => turn % members.Count);
        var member = order.FirstOrDefault(IsConnected, Turn % members.Count);
        Turn = member + 1;
        var call = open(request, member);
        _calls.Add((call, members[call.Exchange.Member].Generation));
        Opened?.Invoke(call.Exchange);
        if (!_isPinging)
            Ping();
        return call;
    }

    /// <summary>Makes a unary call. It repeats a read after any outage, and a write only if none has begun.</summary>
    /// <param name="request">The request.</param>
    /// <param name="deadline">The time after which the caller's context ends.</param>
    public async Task<Exchange> CallAsync(IMessage request, TimeSpan deadline)
    {
        using var context = new CancellationTokenSource(deadline, Time);
        var began = Time.GetTimestamp();
        for (var attempt = 1; ; attempt++)
        {
            var call = Open(request);
            call.Timeout = deadline - Time.GetElapsedTime(began);
            using var onDeadline = context.Token.Register(call.Cancel);
            var ended = await call.EndAsync();
            var isSafe = ended.WasNotBegun
                || (request is RangeRequest && ended.Error?.Code == (int)GrpcStatus.Unavailable);
            if (!isSafe || attempt == MostAttempts || context.IsCancellationRequested)
                return ended;
            await BackOffAsync();
        }
    }

    /// <summary>Waits as the client does before it opens a stream again.</summary>
    public Task BackOffAsync() => Task.Delay(_backoff, Time);

    private bool IsConnected(int member) => members[member].IsRunning && _missedPings[member] < TimeoutsOfKeepAlive;

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private async void Ping()
    {
        _isPinging = true;
        while (_calls.Count > 0 || _missedPings.Any(missed => missed > 0))
        {
            await Task.Delay(timeout, Time);
            for (var member = 0; member < members.Count; member++)
                _missedPings[member] = members[member].IsPaused ? _missedPings[member] + 1 : 0;
            foreach (var (call, generation) in _calls.ToArray())
            {
                var member = call.Exchange.Member;
                if (!call.Exchange.HasEnded && (!IsConnected(member) || members[member].Generation != generation))
                    call.Break();
            }

            _calls.RemoveAll(each => each.Call.Exchange.HasEnded);
        }

        _isPinging = false;
    }
}
