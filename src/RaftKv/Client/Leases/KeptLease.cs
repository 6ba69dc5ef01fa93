using System.Diagnostics.CodeAnalysis;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Rpc;

namespace RaftKv.Client;

/// <summary>A lease that its Clerk renews.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal sealed class KeptLease
{
    private readonly Clerk _clerk;
    private readonly TimeProvider _time;
    private readonly TimeSpan _ttl;
    private readonly ITimer _timer;
    private readonly CancellationTokenSource _stop;
    private readonly CancellationTokenSource _lost = new();
    private bool _hasEnded;
    private long _until;
    private long _stopBy;

    // While the lease belongs to a waiter for a lock: the permits for its requests, and the one for its renewal.
    private Permits? _waiterPermits;
    private Permits.Permit? _renewalPermit;

    private KeptLease(Clerk clerk, KvLease lease, long asked, Permits? waiterPermits)
    {
        _waiterPermits = waiterPermits;
        (_clerk, _time, _ttl, Id) = (clerk, clerk.Time, Deadline.Bounded(lease.Ttl), lease.Id);
        _stop = CancellationTokenSource.CreateLinkedTokenSource(clerk.Closing);
        Ended = _stop.Token;
        _timer = _time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Extend(asked);
        _ = RenewAsync(asked);
    }

    public long Id { get; }

    /// <summary>
    /// Whether the lease certainly lives, by the owner's clock. Any thread may ask. It says no when a fifth of the time
    /// is left: the owner's clock may be slower than the leader's, and its work needs time to stop.
    /// </summary>
    public bool IsAlive => _time.GetTimestamp() < Volatile.Read(ref _until);

    /// <summary>
    /// How long the owner's work may still take to stop; zero if the lease may have ended. Any thread may ask. The last
    /// tenth of the time is left for the clocks, and for ending that work by force.
    /// </summary>
    public TimeSpan TimeToStop => Deadline.Until(_time, Volatile.Read(ref _stopBy));

    /// <summary>Canceled when the lease ends without its owner's consent.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Canceled when the lease is no longer renewed, for whatever reason.</summary>
    public CancellationToken Ended { get; }

    /// <summary>Creates a lease. Call this on the Clerk's loop.</summary>
    /// <param name="clerk">The Clerk.</param>
    /// <param name="grant">The request for the lease.</param>
    /// <param name="timeout">The timeout of the request; <see langword="null"/>: that of the options.</param>
    /// <param name="waiterPermits">Limits the later requests until <see cref="EndWaiting"/>.</param>
    /// <param name="cancellationToken">Ends the call, but not the lease.</param>
    public static async Task<KeptLease> GrantAsync(
        Clerk clerk, KvRequest grant, TimeSpan? timeout, Permits? waiterPermits, CancellationToken cancellationToken)
    {
        var asked = clerk.Time.GetTimestamp();
        var granted = await clerk.ExecuteWithinAsync(grant, timeout, cancellationToken);
        return new KeptLease(clerk, granted.Leases![0], asked, waiterPermits);
    }

    /// <summary>Lets renewals pass those of waiters, because the lease now has a lock. Call this on the loop.</summary>
    public void EndWaiting()
    {
        _waiterPermits = null;
        _renewalPermit?.Signal.Set();
    }

    /// <summary>Ends the lease and deletes its keys. If no server answers, the lease ends by itself.</summary>
    public async Task RevokeAsync()
    {
        try
        {
            await _clerk.OnLoopAsync(async () =>
            {
                Close(isLost: false);
                using var patience = new CancellationTokenSource(_ttl / 3, _time);
                using var permit = _waiterPermits?.Request();
                if (permit is not null)
                    await permit.Signal.WaitAsync(_time, Timeout.InfiniteTimeSpan, patience.Token);
                return await _clerk.RevokeLeaseAsync(Id, patience.Token);
            }).OnLoopOrPool();
        }
        catch (Exception failure) when (
            failure is ClerkException or OperationCanceledException or ObjectDisposedException)
        {
            // It has ended, or ends soon.
        }
    }

    /// <summary>
    /// Reports the lease as lost, and lets it expire. So its owner has the usual time to stop. Any thread may call it.
    /// </summary>
    public void Abandon() => _clerk.Loop.Post(_ => Close(isLost: true), null);

    private async Task RenewAsync(long asked)
    {
        Tracing.LeaveTrace();
        var isKnown = true;
        while (isKnown)
        {
            try
            {
                await Task.Delay(Deadline.Until(_time, asked + Part(1, 3)), _time, Ended);
                using var permit = _renewalPermit = _waiterPermits?.Request();
                if (permit is not null)
                    await permit.Signal.WaitAsync(_time, Timeout.InfiniteTimeSpan, Ended);
                Ended.ThrowIfCancellationRequested();
                // The lease lives from the moment when the leader handles the first attempt, not from the answer.
                asked = _time.GetTimestamp();
                isKnown = await _clerk.KeepLeaseAsync(Id, Ended) is not null;
                if (isKnown)
                    Extend(asked);
                else
                    Volatile.Write(ref _stopBy, asked);
            }
            catch (ClerkException)
            {
                // Try again until the time is over.
            }
            catch (Exception end) when (end is OperationCanceledException or ObjectDisposedException)
            {
                break;
            }
        }

        Close(isLost: true);
    }

    private void Extend(long asked)
    {
        if (_hasEnded)
            return;
        Volatile.Write(ref _until, asked + Part(4, 5));
        Volatile.Write(ref _stopBy, asked + Part(9, 10));
        _timer.Change(Deadline.Until(_time, _until), Timeout.InfiniteTimeSpan);
    }

    private void OnTimer()
    {
        Assertions.OnLoop(_clerk.Loop);
        // A renewal may have come first.
        if (!IsAlive)
            Close(isLost: true);
    }

    private void Close(bool isLost)
    {
        if (_hasEnded)
            return;
        _hasEnded = true;
        Volatile.Write(ref _until, long.MinValue);
        _timer.Dispose();
        _stop.Cancel();
        _stop.Dispose();
        // Nobody has the token of a waiter, and each signal costs a thread.
        if (isLost && _waiterPermits is null)
            _ = SignalLossAsync();
    }

    private async Task SignalLossAsync()
    {
        if (_clerk.Loop is IThreadedLoop loop)
        {
            loop.CancelElsewhere(_lost);
            return;
        }

        // A simulated owner shares the loop. Its callbacks must not run in the middle of the Clerk's own work.
        await Task.Yield();
        _lost.Cancel();
    }

    /// <summary>A part of the time to live, in units of time stamps.</summary>
    private long Part(int numerator, int denominator) =>
        (long)((Int128)_ttl.Ticks * numerator / denominator * _time.TimestampFrequency / TimeSpan.TicksPerSecond);
}
