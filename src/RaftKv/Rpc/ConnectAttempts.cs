using RaftKv.Platform;

namespace RaftKv.Rpc;

/// <summary>
/// The attempts to connect to one address. An attempt that times out may be lost, or only slow. So one such attempt
/// continues beside the new ones, with a timeout that grows. The new ones find the server soon after a partition, and
/// the overdue one finds it behind a slow name server. Use it on the loop only.
/// </summary>
internal sealed class ConnectAttempts : IDisposable
{
    private const int OverdueTimeouts = 8;

    private readonly INetwork _network;
    private readonly IEntropy _entropy;
    private readonly string _address;
    private readonly TimeSpan _timeout;
    private readonly Action<ConnectResult> _ended;
    private readonly GrowingTimeout _overdueTimeout;
    private readonly ITimer _currentTimer;
    private readonly ITimer _overdueTimer;
    private CancellationTokenSource? _current;
    private CancellationTokenSource? _overdue;
    private ConnectResult _lateResult;
    private bool _skipsNext;
    private bool _isSkipping;

    /// <param name="platform">The clock and the network.</param>
    /// <param name="address">The server's address.</param>
    /// <param name="timeout">The time after which an attempt is reported as failed.</param>
    /// <param name="ended">Gets the result of each attempt, and the connection that an overdue one opens.</param>
    public ConnectAttempts(NodePlatform platform, string address, TimeSpan timeout, Action<ConnectResult> ended)
    {
        _network = platform.Network;
        _entropy = platform.Entropy;
        _address = address;
        _timeout = timeout;
        _ended = ended;
        _overdueTimeout = new GrowingTimeout(timeout * OverdueTimeouts);
        _currentTimer = platform.Time.CreateIdleTimer(OnTimeout);
        _overdueTimer = platform.Time.CreateIdleTimer(OnOverdueTimeout);
    }

    /// <summary>
    /// Whether the address may be a load balancer. Half of the overdue attempts then run alone for one more timeout.
    /// If each connection took the same number of attempts, a round robin could always pass over the same servers.
    /// </summary>
    public bool MayBeBalanced { get; init; }

    /// <summary>Whether an attempt runs that has not timed out.</summary>
    public bool IsConnecting => _current is not null || _isSkipping;

    /// <summary>Begins an attempt. Do not call it while <see cref="IsConnecting"/>.</summary>
    public void Begin()
    {
        _currentTimer.FireIn(_timeout);
        _isSkipping = _skipsNext && _overdue is not null;
        _skipsNext = false;
        if (!_isSkipping)
            Dial();
    }

    /// <summary>Cancels the attempts.</summary>
    public void Dispose()
    {
        StartAfresh();
        _currentTimer.Dispose();
        _overdueTimer.Dispose();
    }

    private async void Dial()
    {
        using var attempt = new CancellationTokenSource();
        _current = attempt;
        var result = await _network.ConnectAsync(_address, attempt.Token);
        if (attempt == _current)
        {
            TakeCurrent();
        }
        else if (attempt == _overdue)
        {
            TakeOverdue();
            _lateResult = result;
            // The caller has already been told that this attempt failed.
            if (result.Connection is null)
            {
                StopSkipping();
                return;
            }
        }
        else
        {
            result.Connection?.Dispose();
            return;
        }

        if (result.Connection is not null)
            StartAfresh();
        _ended(result);
    }

    /// <summary>Dials when the overdue attempt has ended, so that no caller waits while no attempt runs.</summary>
    private void StopSkipping()
    {
        if (!_isSkipping)
            return;
        _isSkipping = false;
        Dial();
    }

    private void OnTimeout()
    {
        var attempt = TakeCurrent();
        if (_overdue is null && attempt is not null)
        {
            _overdue = attempt;
            _skipsNext = MayBeBalanced && _entropy.Below(2) == 0;
            _overdueTimer.FireIn(_overdueTimeout.Current);
        }
        else
        {
            attempt?.Cancel();
        }

        var problem = $"name look-up, TCP and TLS took more than {_timeout.TotalMilliseconds} ms";
        var earlier = _lateResult.Problem is null ? "" : $"; before that: {_lateResult.Problem}";
        _ended(new ConnectResult(null, problem + earlier) { TlsFault = _lateResult.TlsFault });
    }

    private void OnOverdueTimeout()
    {
        _overdueTimeout.Grow();
        TakeOverdue()?.Cancel();
        StopSkipping();
    }

    private void StartAfresh()
    {
        TakeCurrent()?.Cancel();
        TakeOverdue()?.Cancel();
        _overdueTimeout.Reset();
        _lateResult = default;
    }

    private CancellationTokenSource? TakeCurrent()
    {
        var attempt = _current;
        _current = null;
        _isSkipping = false;
        _currentTimer.Stop();
        return attempt;
    }

    private CancellationTokenSource? TakeOverdue()
    {
        var attempt = _overdue;
        _overdue = null;
        _overdueTimer.Stop();
        return attempt;
    }
}
