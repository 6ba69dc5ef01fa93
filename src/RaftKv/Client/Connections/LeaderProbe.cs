using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>
/// Asks the other servers who leads while the leader answers nothing. A leader that hangs is replaced long before an
/// attempt at it times out. Use it on the loop.
/// </summary>
/// <remarks>
/// The questions must not burden a cluster that struggles. So the pause between them grows with the silence, and the
/// first one waits longer if the leader's last answer was slow.
/// </remarks>
/// <param name="platform">The clock.</param>
/// <param name="attemptTimeout">The timeout of an attempt. Silence for a tenth of it starts the questions.</param>
/// <param name="servers">The servers to ask.</param>
/// <param name="channels">The channels to them.</param>
/// <param name="leader">The server that the Clerk takes for the leader.</param>
internal sealed class LeaderProbe(
    NodePlatform platform, TimeSpan attemptTimeout, KnownServers servers, ChannelPool channels, LeaderCache leader)
    : IDisposable
{
    private readonly TimeSpan _shortestPause = (attemptTimeout / 10) + TimeSpan.FromMilliseconds(1);

    private ITimer? _timer;
    private Term _term;
    private int _attempts;
    private int _turn;

    // Since when a command has waited without an answer to any command; null if none has.
    private long? _silentSince;

    // The silence after which the next question is due.
    private TimeSpan _askAfter;
    private bool _isDisposed;

    /// <summary>Records that a command waits for the leader.</summary>
    public void Begin()
    {
        _attempts++;
        _silentSince ??= platform.Time.GetTimestamp();
        if (_attempts == 1)
            Arm();
    }

    /// <summary>Records the end of that wait.</summary>
    public void End(bool isAnswered)
    {
        _attempts--;
        if (isAnswered)
        {
            _askAfter = AtMostOneAttempt(2 * Silence());
            _silentSince = _attempts > 0 ? platform.Time.GetTimestamp() : null;
        }

        if (_attempts == 0)
            _timer?.Stop();
        else if (isAnswered)
            Arm();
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
        _askAfter = TimeSpan.Zero;
        _silentSince = _attempts > 0 ? platform.Time.GetTimestamp() : null;
        channels.Find(former)?.AbandonCommands();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        _timer?.Dispose();
    }

    private TimeSpan Silence() => _silentSince is { } since ? platform.Time.GetElapsedTime(since) : TimeSpan.Zero;

    private TimeSpan AtMostOneAttempt(TimeSpan time) => time < attemptTimeout ? time : attemptTimeout;

    private void Arm()
    {
        if (_isDisposed)
            return;
        var left = _askAfter - Silence();
        _timer ??= platform.Time.CreateIdleTimer(OnSilence);
        _timer.FireIn(left > _shortestPause ? left : _shortestPause);
    }

    private void OnSilence()
    {
        Assertions.OnLoop(platform.Loop);
        var silence = Silence();
        _askAfter = silence + AtMostOneAttempt(silence / 4);
        Arm();
        Ask();
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void Ask()
    {
        if (servers.Addresses.Where(address => address != leader.Current).ToArray() is not [_, ..] others)
            return;
        _turn = (_turn + 1) % others.Length;
        // A server that misses the leader, too, answers as soon as it knows the next one.
        var question = new StatusRequest { Wait = attemptTimeout / 2 };
        var result = await channels.To(others[_turn]).CallAsync(question, attemptTimeout, CancellationToken.None);
        if (result.Reply?.Server is not { } status || status.Configuration.Find(status.Leader) is not { } member)
            return;
        // The commands may be on their way to this very leader, under another name.
        if (channels.Find(leader.Current)?.CarriesBulkTo(member.Address, attemptTimeout / 2) != true)
            Follow(status.Term, member.Address);
    }
}
