using RaftKv.Diagnostics;

namespace RaftKv.Rpc;

/// <summary>
/// Holds requests back while their connection opens or has enough to send. A request can still be dropped here when its
/// caller has gone. Otherwise a narrow link would carry the requests of past callers while the present ones time out.
/// </summary>
/// <param name="dialer">The connection.</param>
/// <param name="time">The clock.</param>
/// <param name="options">The limits.</param>
/// <param name="numbers">The numbers under which the requests travel.</param>
internal sealed class RequestQueue(RpcDialer dialer, TimeProvider time, RpcOptions options, WireNumbers numbers)
    : IDisposable
{
    private const int MostBytes = 64 * 1024 * 1024;
    private const int LongestPollMs = 32;

    /// <summary>The connection may have as many unsent bytes as it has lately sent in this time.</summary>
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(250);

    private readonly LinkedList<Request> _requests = [];
    private readonly Dictionary<ulong, LinkedListNode<Request>> _places = [];
    private readonly OverloadOrder _order = new(time);
    private long _queuedBytes;
    private long _givenBytes;
    private (long At, long SentBytes) _periodStart = (time.GetTimestamp(), 0);
    private long _bytesOfLastPeriod;

    // A connection does not report that it has room again.
    private ITimer? _poll;
    private int _pollMs;

    public int Count => _requests.Count;

    /// <summary>The requests of which nothing has been sent, in order.</summary>
    public ulong[] Unsent() => [.. _requests.Select(request => request.Correlation)];

    public bool Contains(ulong correlation) => _places.ContainsKey(correlation);

    /// <summary>Sends a request now or later.</summary>
    /// <returns><see langword="false"/> if there is no room for it.</returns>
    public bool TrySend(ulong correlation, ReadOnlySpan<byte> frame)
    {
        if (_requests.Count == 0 && TryGive(correlation, frame))
            return true;
        var mostBytes = dialer.IsReady ? MostBytes : options.MaxWaitingBytes;
        if (_requests.Count > 0 && _queuedBytes + frame.Length > mostBytes)
            return false;
        _places.Add(correlation, _requests.AddLast(new Request(correlation, frame.ToArray(), time.GetTimestamp())));
        _queuedBytes += frame.Length;
        if (!dialer.IsReady)
        {
            dialer.DialNow();
            return true;
        }

        Moments.Reach(Moment.RequestWaits);
        if (_requests.Count == 1)
            PollIn(1);
        return true;
    }

    /// <summary>Drops a request. Returns whether it was still here, so that it will never be sent.</summary>
    public bool Drop(ulong correlation, bool hasCallerGone)
    {
        if (hasCallerGone && dialer.IsReady && _requests.First?.Value is { } oldest
            && correlation <= oldest.Correlation)
            _order.OldestGaveUp(oldest.QueuedAt);
        if (!_places.TryGetValue(correlation, out var place))
            return false;
        Remove(place);
        return true;
    }

    /// <summary>Gives the connection as many requests as it has room for.</summary>
    public void Flush()
    {
        var nextPollMs = Math.Clamp(2 * _pollMs, 1, LongestPollMs);
        while (dialer.IsReady && _order.NextOf(_requests) is { } next)
        {
            numbers.Renumber(next.Value.Frame);
            if (!TryGive(next.Value.Correlation, next.Value.Frame))
            {
                PollIn(nextPollMs);
                return;
            }

            Remove(next);
            nextPollMs = 1;
        }
    }

    public void Dispose() => _poll?.Dispose();

    private void Remove(LinkedListNode<Request> place)
    {
        if (!_places.Remove(place.Value.Correlation))
            return;
        _requests.Remove(place);
        _queuedBytes -= place.Value.Frame.Length;
    }

    private bool TryGive(ulong correlation, ReadOnlySpan<byte> frame)
    {
        if (!dialer.IsReady || !HasRoom() || !dialer.Send(frame))
            return false;
        numbers.Sent(correlation, frame);
        _givenBytes += frame.Length;
        return true;
    }

    private bool HasRoom()
    {
        var unsentBytes = dialer.UnsentBytes;
        return unsentBytes < options.Sizes.LeastRequestWindowBytes
            || unsentBytes < MeasureWindow(_givenBytes - unsentBytes);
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

    private readonly record struct Request(ulong Correlation, byte[] Frame, long QueuedAt);
}
