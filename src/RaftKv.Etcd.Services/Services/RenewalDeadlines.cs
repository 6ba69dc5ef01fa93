using RaftKv.Etcd.Calls;
using RaftKv.Rpc;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Ends a stream whose renewal has waited for a sixth of its TTL, if this member is in trouble. Its client then has the
/// time for another member. Where all members are equally slow, the renewal goes on waiting. A member that still
/// reaches its leader waits twice as long, because the answer is probably on its way.
/// </summary>
/// <remarks>A client renews after a third of the TTL, and may need two attempts to find a member that works.</remarks>
internal sealed class RenewalDeadlines : IDisposable
{
    private const int PartOfTtl = 6;

    /// <summary>No renewal waits nearly as long, and no timer takes a sixth of the longest TTL.</summary>
    private const long LongestTtlMs = 3_600_000;

    private readonly Store _store;
    private readonly Call _call;
    private readonly long _began;
    private readonly ITimer _timer;

    // The deadlines of the open renewals in their order, and that of the timer. All count from the stream's start.
    private readonly Queue<(TimeSpan At, TimeSpan Wait)> _deadlines = [];
    private TimeSpan _nextCheck = TimeSpan.MaxValue;

    public RenewalDeadlines(Store store, Call call)
    {
        _store = store;
        _call = call;
        _began = store.Platform.Time.GetTimestamp();
        _timer = store.Platform.Time.CreateIdleTimer(Check);
    }

    private TimeSpan Now => _store.Platform.Time.GetElapsedTime(_began);

    /// <summary>Notes a renewal that has arrived.</summary>
    public void Add(long lease)
    {
        var wait = _store.StateMachine.State.Leases.TtlMsOf(lease) is { } ttlMs
            ? TimeSpan.FromMilliseconds(Math.Min(ttlMs, LongestTtlMs) / PartOfTtl)
            : _store.Mover.HoldOfUnknownLease;
        _deadlines.Enqueue((Now + wait, wait));
        CheckIn(wait);
    }

    /// <summary>Notes that the oldest renewals have their answers.</summary>
    public void Remove(int renewals)
    {
        for (var i = 0; i < renewals; i++)
            _deadlines.Dequeue();
    }

    public void Dispose() => _timer.Dispose();

    private void CheckIn(TimeSpan wait)
    {
        if (Now + wait >= _nextCheck)
            return;
        _nextCheck = Now + wait;
        _timer.FireIn(wait);
    }

    private void Check()
    {
        _nextCheck = TimeSpan.MaxValue;
        if (_deadlines.Count == 0)
            return;
        var left = _deadlines.Min(each => each.At) - Now;
        var interval = _store.Replica.Raft.Options.HeartbeatInterval;
        var mayBeAnswered = _store.Mover.ReachesLeader && _deadlines.All(each => Now < each.At + each.Wait);
        if (left > TimeSpan.Zero || !_store.Mover.IsInTrouble || mayBeAnswered)
            CheckIn(left > interval ? left : interval);
        else // The renewal may have been proposed.
            _call.SendAway(EtcdException.Of(GrpcStatus.Unavailable, "request timed out"));
    }
}
