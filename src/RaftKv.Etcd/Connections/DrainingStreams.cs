using System.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Connections;

/// <summary>
/// Counts the streams of a connection that the member has ended while their clients could still send. Kestrel keeps
/// such a stream for five seconds, unless its client resets it, and has no event for its removal. Any thread may use
/// this class.
/// </summary>
internal sealed class DrainingStreams(MemoryAccount memory) : IDisposable
{
    /// <summary>The approximate memory of a stream in Kestrel.</summary>
    public const int StreamBytes = 8 * 1024;

    /// <summary>Kestrel looks at the streams once a second, so they may stay a second longer.</summary>
    private static readonly TimeSpan _drainTime = TimeSpan.FromSeconds(6);

    private readonly Lock _gate = new();
    private readonly Queue<long> _endedAt = [];
    private int _count;
    private bool _isDisposed;

    public int Count => Volatile.Read(ref _count);

    /// <summary>Counts a stream that has just ended.</summary>
    public void Add()
    {
        lock (_gate)
        {
            if (_isDisposed)
                return;
            _endedAt.Enqueue(Stopwatch.GetTimestamp());
            UpdateAccount();
        }
    }

    /// <summary>Releases the streams that Kestrel has removed by now.</summary>
    public void RemoveExpired()
    {
        if (Count == 0)
            return;
        lock (_gate)
        {
            while (_endedAt.TryPeek(out var endedAt) && Stopwatch.GetElapsedTime(endedAt) >= _drainTime)
                _endedAt.Dequeue();
            UpdateAccount();
        }
    }

    /// <summary>Releases all streams, because the connection has closed.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _endedAt.Clear();
            UpdateAccount();
        }
    }

    private void UpdateAccount()
    {
        memory.Add(MemoryUse.Requests, (long)(_endedAt.Count - _count) * StreamBytes);
        Volatile.Write(ref _count, _endedAt.Count);
    }
}
