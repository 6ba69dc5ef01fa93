using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// The clock of <see cref="ClerkOptions.Time"/>, with timers like those of a loop. They call back on the loop, never
/// too early, and not after they were stopped.
/// </summary>
internal sealed class ForeignClock(TimeProvider source, NodeLoop loop) : TimeProvider
{
    public override long TimestampFrequency => source.TimestampFrequency;

    public override long GetTimestamp() => source.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => source.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new PostedTimer(source, loop, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Any thread may create or dispose it. Change it on the loop.</summary>
    private sealed class PostedTimer : ITimer
    {
        private const long Never = long.MaxValue;

        /// <summary>The framework's timers take at most 49 days.</summary>
        private static readonly TimeSpan _longestWait = TimeSpan.FromDays(49);

        private readonly TimeProvider _source;
        private readonly Action _callback;
        private readonly ITimer _timer;
        private long _due = Never;
        private TimeSpan _period;
        private volatile bool _isDisposed;

        public PostedTimer(TimeProvider source, NodeLoop loop, Action callback)
        {
            _source = source;
            _callback = callback;
            _timer = source.CreateIdleTimer(() => loop.Post(_ => OnTimer(), null));
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _due = dueTime == Timeout.InfiniteTimeSpan ? Never : Deadline.After(_source, dueTime);
            _period = period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan;
            return Arm(dueTime);
        }

        public void Dispose()
        {
            _isDisposed = true;
            _timer.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        private bool Arm(TimeSpan wait) =>
            !_isDisposed && _timer.Change(wait < _longestWait ? wait : _longestWait, Timeout.InfiniteTimeSpan);

        private void OnTimer()
        {
            if (_isDisposed || _due == Never)
                return;
            // The timer may have been postponed since the post. And the framework's timers are coarser than its time
            // stamps, and round down to milliseconds.
            var left = Deadline.Until(_source, _due);
            if (left > TimeSpan.Zero)
            {
                Arm(TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)));
                return;
            }

            Change(_period, _period);
            _callback();
        }
    }
}
