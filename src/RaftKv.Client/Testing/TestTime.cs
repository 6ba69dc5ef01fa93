namespace RaftKv.Client;

/// <summary>The time of a <see cref="TestStore"/> for the code under test. It reports that code's timers.</summary>
internal sealed class TestTime(TimeProvider time, TestActivity activity) : TimeProvider
{
    public override long TimestampFrequency => time.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => time.LocalTimeZone;

    public override long GetTimestamp() => time.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => time.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ReportedTimer(time, activity, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class ReportedTimer : ITimer
    {
        private const string Text = "a timer";

        private readonly TestActivity _activity;
        private readonly Action _callback;
        private readonly ITimer _timer;
        private volatile bool _repeats;

        public ReportedTimer(TimeProvider time, TestActivity activity, Action callback)
        {
            _activity = activity;
            _callback = callback;
            _timer = time.CreateTimer(_ => Fire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _repeats = period > TimeSpan.Zero;
            // Report it first: it may fire before this method returns.
            if (dueTime == Timeout.InfiniteTimeSpan)
                _activity.End(this);
            else
                _activity.Begin(this, Text);
            if (_timer.Change(dueTime, period))
                return true;
            _activity.End(this);
            return false;
        }

        public void Dispose()
        {
            _timer.Dispose();
            _activity.End(this);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }

        private void Fire()
        {
            if (_repeats)
                _activity.Interrupt();
            else
                _activity.End(this);
            _callback();
        }
    }
}
