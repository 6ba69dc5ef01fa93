namespace RaftKv.Consensus;

// The voter's side of a read lease. Lease.cs has the argument. Stand and IgnoresCandidates keep the promise, so no rule
// about timers has to.
public sealed partial class Raft
{
    private TimeSpan _promise;
    private long _promisedUntil = long.MinValue;

    /// <summary>Whether a promise, also one from before the restart, forbids this server to vote or to stand.</summary>
    internal bool KeepsPromise(long now) => now < _promisedUntil;

    /// <summary>Whether this server ignores a candidate that is neither its last leader nor the successor.</summary>
    internal bool IgnoresCandidates(long now)
    {
        if (KeepsPromise(now))
            return true;
        var hasHeardLeader = now - _lastContact < _options.ElectionTimeout.Ticks && !IsReplacingLeader;
        return _options.CheckQuorum && (Role == Role.Leader || hasHeardLeader);
    }

    private void RecoverPromises(StoredPromises stored)
    {
        var wanted = Lease.PromiseOf(_options);
        _promise = wanted < stored.Durable ? wanted : stored.Durable;
        // In term 0, this server has never answered a leader.
        if (Term > Term.Zero && stored.Earlier > TimeSpan.Zero)
            _promisedUntil = _now + stored.Earlier.Ticks;
    }

    /// <summary>All earlier leases had ended when this leader was elected, so no promise is needed any more.</summary>
    private void FollowWithoutLease()
    {
        _termWithoutLease = Term;
        _promisedUntil = long.MinValue;
    }

    /// <summary>Gives the promise for a response. Only the leader of the current term can rely on one.</summary>
    private TimeSpan GivePromise(in Message request)
    {
        if (request.Term < Term || _termWithoutLease == Term)
            return TimeSpan.Zero;
        _promisedUntil = Math.Max(_promisedUntil, _now + _promise.Ticks);
        return _promise;
    }
}
