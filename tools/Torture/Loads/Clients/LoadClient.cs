using System.Diagnostics;

namespace RaftKv.Torture.Loads;

/// <summary>One client of a load. It works only in <see cref="Step"/>, so all clients share one thread.</summary>
internal sealed class LoadClient : IDisposable
{
    private const int SlowConnections = 24;
    private const int SlowReadBytes = 16 * 1024;

    private static readonly TimeSpan _slowReadInterval = TimeSpan.FromMilliseconds(100);

    private readonly Workload _workload;
    private readonly int _calls;
    private readonly int _firstCall;
    private readonly LoadConnection[] _connections;
    private readonly byte[] _buffer;
    private long _lastSlowRead;
    private bool _hasCalled;

    /// <summary>Connects.</summary>
    /// <param name="target">Where the calls go.</param>
    /// <param name="behaviour">What the client does with the answers.</param>
    /// <param name="workload">Makes the requests.</param>
    /// <param name="calls">The number of calls.</param>
    /// <param name="firstCall">The number of the first call, among those of all clients.</param>
    /// <param name="connections">The connections; <see langword="null"/>: as many as the behaviour needs.</param>
    public LoadClient(
        Target target, Behaviour behaviour, Workload workload, int calls, int firstCall = 0, int? connections = null)
    {
        Behaviour = behaviour;
        _workload = workload;
        _calls = calls;
        _firstCall = firstCall;
        _buffer = new byte[behaviour == Behaviour.ReadsSlowly ? SlowReadBytes : 256 * 1024];
        var count = target.Transport is Transport.Json or Transport.Page ? calls
            : Math.Min(calls, connections ?? (behaviour == Behaviour.ReadsSlowly ? SlowConnections : 1));
        _connections = [.. Enumerable.Range(0, count).Select(_ => Connect(target))];
    }

    public Behaviour Behaviour { get; }

    public Answers Answers { get; } = new();

    /// <summary>Whether a slow client stops reading, so that the member comes to rest.</summary>
    public bool IsHeld { get; set; }

    /// <summary>Whether the client has queued its calls.</summary>
    public bool HasCalled => _hasCalled;

    /// <summary>Whether each call has ended, or has received all that a call that stays open receives.</summary>
    public bool IsDone => Answers.Ended == _calls
        || (_workload.StaysOpen && Answers.Bytes > _workload.AnswerBytes * (_calls - Answers.Ended));

    /// <summary>Whether some call has got the answer that the workload expects.</summary>
    public bool WasAnswered => Answers.Bytes >= _workload.AnswerBytes
        && (Answers.Ends.Any(_workload.IsExpected) || (_workload.StaysOpen && IsDone && Answers.Ended < _calls));

    /// <summary>Whether all calls have ended with an error that the workload does not expect.</summary>
    public bool IsRefused => Answers.Ended == _calls && !WasAnswered && !Answers.Ends.Contains(Answers.Cut);

    /// <summary>Sends and reads, without waiting.</summary>
    /// <returns>Whether there may be more to read at once.</returns>
    public bool Step()
    {
        if (!_hasCalled && _connections.All(connection => connection.IsOpen || connection.IsClosed))
            CallAll();
        var reads = !_hasCalled || TakeTurnToRead();
        var hasRead = false;
        foreach (var connection in _connections)
        {
            hasRead |= reads && connection.Receive(_buffer);
            connection.Send();
        }

        if (Behaviour == Behaviour.Vanishes && (Answers.Bytes > 0 || Answers.Ended > 0))
            Dispose();
        return hasRead;
    }

    /// <summary>Resets all connections.</summary>
    public void Dispose() => Array.ForEach(_connections, connection => connection.Dispose());

    private LoadConnection Connect(Target target) => target.Transport switch
    {
        Transport.Grpc => new GrpcConnection(target, Behaviour, Answers, _workload.StaysOpen),
        Transport.Clerk => new ClerkConnection(target, Behaviour, Answers),
        _ => new HttpConnection(target, Behaviour, Answers),
    };

    private void CallAll()
    {
        _hasCalled = true;
        for (var call = 0; call < _calls; call++)
        {
            var connection = _connections[call % _connections.Length];
            var request = _workload.Request(_firstCall + call);
            if (connection.IsClosed)
                Answers.End(Answers.Cut);
            else
                connection.Call([.. Enumerable.Repeat(request, _workload.RequestsPerCall)]);
        }
    }

    private bool TakeTurnToRead()
    {
        if (Behaviour != Behaviour.ReadsSlowly)
            return Behaviour != Behaviour.Pauses;
        if (IsHeld || Stopwatch.GetElapsedTime(_lastSlowRead) < _slowReadInterval)
            return false;
        _lastSlowRead = Stopwatch.GetTimestamp();
        return true;
    }
}
