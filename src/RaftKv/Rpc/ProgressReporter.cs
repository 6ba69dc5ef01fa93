using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>
/// Tells the client of one connection which of its requests are only slow, so that it does not repeat them. The client
/// cannot see that by itself: kernels and proxies take its bytes, whether the server lives or not.
/// </summary>
internal sealed class ProgressReporter : IDisposable
{
    /// <summary>Twice the longest varint, so that a report also has room for its other fields.</summary>
    private const int BytesPerRequest = 20;

    private static readonly TimeSpan _shortestInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _longestInterval = TimeSpan.FromMinutes(1);

    private readonly RpcServerConnection _connection;
    private readonly TimeProvider _time;
    private readonly string _address;
    private readonly Dictionary<ulong, RpcReply> _unanswered = [];
    private readonly TimeSpan _interval;
    private readonly ITimer _timer;
    private long? _reportedAt;
    private bool _isArmed;
    private bool _hasReceived;

    public ProgressReporter(RpcServerConnection connection, RpcServer server, TimeSpan interval)
    {
        _connection = connection;
        _time = server.Platform.Time;
        _address = server.Self.Address;
        _interval = TimeSpan.FromTicks(Math.Clamp(interval.Ticks, _shortestInterval.Ticks, _longestInterval.Ticks));
        _timer = _time.CreateIdleTimer(Report);
    }

    /// <summary>Long polls wait as long as their client likes, so they need no reports.</summary>
    private bool IsNeeded => !_connection.IsClosed && (_connection.IsBusy || _connection.HasPartOfFrame);

    public void Add(ulong correlation, RpcReply reply) => _unanswered.Add(correlation, reply);

    public void Remove(ulong correlation) => _unanswered.Remove(correlation);

    /// <summary>Finds an unanswered request.</summary>
    public RpcReply? Find(ulong correlation) => _unanswered.GetValueOrDefault(correlation);

    /// <summary>Notes that bytes have arrived. Call it after their requests were handled.</summary>
    public void Received()
    {
        _hasReceived = true;
        // The client of a long request must hear of it before it asks the other servers for the leader.
        if (_connection.HasPartOfFrame && (_reportedAt is not { } last || _time.GetElapsedTime(last) >= _interval))
            Report();
        else
            Arm();
    }

    public void Dispose() => _timer.Dispose();

    private void Arm()
    {
        if (_isArmed || !IsNeeded)
            return;
        _isArmed = true;
        _timer.FireIn(_interval);
    }

    private void Report()
    {
        _isArmed = false;
        if (!IsNeeded)
            return;
        var report = new ProgressReport(
            _hasReceived ? _connection.LastRequest : null,
            RequestsIn(RequestState.Advancing),
            RequestsIn(RequestState.Following))
        {
            Address = _address,
        };
        _reportedAt = _time.GetTimestamp();
        _hasReceived = false;
        if (report is not (null, [], []))
            _connection.Send(report.Write(_connection.Frames));
        Arm();
    }

    private ulong[] RequestsIn(RequestState state)
    {
        var mostInList = _connection.Frames.MaxBodyBytes / BytesPerRequest / 2;
        var numbers = _unanswered.Where(request => request.Value.State == state).Select(request => request.Key);
        return [.. numbers.Order().Take(mostInList)];
    }
}
