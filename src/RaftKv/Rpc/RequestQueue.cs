namespace RaftKv.Rpc;

/// <summary>
/// Holds requests back while their connection opens or has enough to send. A request can still be dropped here when its
/// caller has gone. Otherwise a narrow link would carry the requests of past callers while the present ones time out.
/// </summary>
/// <param name="dialer">The connection.</param>
/// <param name="time">The clock.</param>
/// <param name="mostBytesWhileOpening">See <see cref="RpcOptions.MaxWaitingBytes"/>.</param>
internal sealed class RequestQueue(RpcDialer dialer, TimeProvider time, int mostBytesWhileOpening) : IDisposable
{
    private const int MostBytes = 64 * 1024 * 1024;
    private const int LeastWindowBytes = 64 * 1024;
    private const int LongestPollMs = 32;

    /// <summary>The connection may have as many unsent bytes as it has lately sent in this time.</summary>
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(250);

    // By correlation number, which must ascend on a connection.
    private readonly SortedDictionary<ulong, byte[]> _frames = [];
    private long _queuedBytes;
    private long _givenBytes;
    private (long At, long SentBytes) _periodStart = (time.GetTimestamp(), 0);
    private long _bytesOfLastPeriod;

    // A connection does not report that it has room again.
    private ITimer? _poll;
    private int _pollMs;

    /// <summary>The requests of which nothing has been sent, in order.</summary>
    public ulong[] Unsent() => [.. _frames.Keys];

    public bool Contains(ulong correlation) => _frames.ContainsKey(correlation);

    /// <summary>Sends a request now or later.</summary>
    /// <returns><see langword="false"/> if there is no room for it.</returns>
    public bool TrySend(ulong correlation, ReadOnlySpan<byte> frame)
    {
        if (_frames.Count == 0 && TryGive(frame))
            return true;
        var mostBytes = dialer.IsReady ? MostBytes : mostBytesWhileOpening;
        if (_frames.Count > 0 && _queuedBytes + frame.Length > mostBytes)
            return false;
        _frames.Add(correlation, frame.ToArray());
        _queuedBytes += frame.Length;
        if (!dialer.IsReady)
            dialer.DialNow();
        else if (_frames.Count == 1)
            PollIn(1);
        return true;
    }

    /// <summary>Drops a request. Returns whether it was still here, so that it will never be sent.</summary>
    public bool Remove(ulong correlation)
    {
        if (!_frames.Remove(correlation, out var frame))
            return false;
        _queuedBytes -= frame.Length;
        return true;
    }

    /// <summary>Gives the connection as many requests as it has room for.</summary>
    public void Flush()
    {
        var nextPollMs = Math.Clamp(2 * _pollMs, 1, LongestPollMs);
        while (_frames.Count > 0 && dialer.IsReady)
        {
            var (correlation, frame) = _frames.First();
            if (!TryGive(frame))
            {
                PollIn(nextPollMs);
                return;
            }

            Remove(correlation);
            nextPollMs = 1;
        }
    }

    public void Dispose() => _poll?.Dispose();

    private bool TryGive(ReadOnlySpan<byte> frame)
    {
        if (!dialer.IsReady || !HasRoom() || !dialer.Send(frame))
            return false;
        _givenBytes += frame.Length;
        return true;
    }

    private bool HasRoom()
    {
        var unsentBytes = dialer.UnsentBytes;
        return unsentBytes < LeastWindowBytes || unsentBytes < MeasureWindow(_givenBytes - unsentBytes);
    }

    private long MeasureWindow(long sentBytes)
    {
        var bytes = sentBytes - _periodStart.SentBytes;
        var elapsed = time.GetElapsedTime(_periodStart.At);
        if (elapsed < _period)
            return Math.Max(bytes, _bytesOfLastPeriod);
        _bytesOfLastPeriod = (long)(bytes * (_period / elapsed));
        _periodStart = (time.GetTimestamp(), sentBytes);
        return _bytesOfLastPeriod;
    }

    private void PollIn(int milliseconds)
    {
        _pollMs = milliseconds;
        _poll ??= time.CreateIdleTimer(Flush);
        _poll.FireIn(TimeSpan.FromMilliseconds(milliseconds));
    }
}
