namespace RaftKv.Rpc;

/// <summary>
/// The watches and waiting queries that the server of one connection holds. The server does not learn of a
/// cancellation, so a request counts until its response arrives or its time is over.
/// </summary>
internal sealed class LongPolls(TimeProvider time)
{
    private readonly Dictionary<ulong, long> _deadlines = [];
    private long _earliestDeadline = long.MaxValue;

    public int Count
    {
        get
        {
            ForgetExpired();
            return _deadlines.Count;
        }
    }

    public void Add(ulong correlation, TimeSpan timeout)
    {
        var deadline = Deadline.After(time, timeout);
        _deadlines.Add(correlation, deadline);
        _earliestDeadline = Math.Min(_earliestDeadline, deadline);
    }

    public void Remove(ulong correlation) => _deadlines.Remove(correlation);

    public void Clear() => _deadlines.Clear();

    private void ForgetExpired()
    {
        var now = time.GetTimestamp();
        if (now < _earliestDeadline)
            return;
        _earliestDeadline = long.MaxValue;
        foreach (var (correlation, deadline) in _deadlines)
        {
            if (deadline <= now)
                _deadlines.Remove(correlation);
            else
                _earliestDeadline = Math.Min(_earliestDeadline, deadline);
        }
    }
}
