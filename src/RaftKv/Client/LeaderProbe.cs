using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Client;

/// <summary>
/// Asks the other servers who leads while the leader answers nothing. A leader that hangs is replaced long before an
/// attempt at it times out. Use it on the loop.
/// </summary>
/// <param name="platform">The clock.</param>
/// <param name="attemptTimeout">The time-out of an attempt. Silence for a tenth of it starts the questions.</param>
/// <param name="servers">The servers to ask.</param>
/// <param name="channels">The channels to them.</param>
/// <param name="leader">The server that the Clerk takes for the leader.</param>
internal sealed class LeaderProbe(
    NodePlatform platform, TimeSpan attemptTimeout, KnownServers servers, ChannelPool channels, LeaderCache leader)
    : IDisposable
{
    private const int SilentIntervals = 4;

    private readonly TimeSpan _interval =
        TimeSpan.FromTicks(Math.Max(attemptTimeout.Ticks / (10 * SilentIntervals), TimeSpan.TicksPerMillisecond));

    private ITimer? _timer;
    private Term _term;
    private int _attempts;
    private int _silentFor;
    private int _turn;
    private bool _isArmed;
    private bool _isAsking;
    private bool _isDisposed;

    /// <summary>Records that a command waits for the leader.</summary>
    public void Begin()
    {
        _attempts++;
        if (_isArmed || _isDisposed)
            return;
        (_isArmed, _silentFor) = (true, 0);
        _timer ??= platform.Time.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(_interval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Records the end of that wait.</summary>
    public void End(bool isAnswered)
    {
        _attempts--;
        if (isAnswered)
            _silentFor = 0;
    }

    /// <summary>
    /// Moves the waiting commands to the leader of a term. Each term counts once. Otherwise a slow leader that the
    /// Clerk knows under another name would never get the time to answer.
    /// </summary>
    public void Follow(Term term, string address)
    {
        if (term <= _term || _isDisposed)
            return;
        (_term, var former) = (term, leader.Current);
        if (address == former)
            return;
        leader.MoveOn(former, address);
        channels.Find(former)?.AbandonCommands();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        _timer?.Dispose();
    }

    private void Tick()
    {
        _isArmed = _attempts > 0 && !_isDisposed;
        if (!_isArmed)
            return;
        _timer!.Change(_interval, Timeout.InfiniteTimeSpan);
        if (++_silentFor > SilentIntervals && !_isAsking)
            Ask();
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Ask()
    {
        if (servers.Addresses.Where(address => address != leader.Current).ToArray() is not [_, ..] others)
            return;
        (_isAsking, _turn) = (true, (_turn + 1) % others.Length);
        var result = await channels.To(others[_turn])
            .CallAsync(new StatusRequest(), SilentIntervals * _interval, CancellationToken.None);
        _isAsking = false;
        if (result.Reply?.Server is { } status && status.Configuration.Find(status.Leader) is { } member)
            Follow(status.Term, member.Address);
    }
}
