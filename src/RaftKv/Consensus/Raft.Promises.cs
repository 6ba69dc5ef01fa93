namespace RaftKv.Consensus;

// The voter's side of a read lease. Lease.cs has the argument.
public sealed partial class Raft
{
    private TimeSpan _promise;
    private long _earlierPromiseEnd = long.MinValue;

    /// <summary>Whether a promise from before the restart forbids this server to vote or to stand.</summary>
    internal bool KeepsEarlierPromise(long now) => now < _earlierPromiseEnd;

    /// <summary>Whether this server ignores a candidate that is neither its last leader nor the successor.</summary>
    internal bool IgnoresCandidates(long now)
    {
        if (KeepsEarlierPromise(now))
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
            _earlierPromiseEnd = _now + stored.Earlier.Ticks;
    }

    /// <summary>All earlier leases had ended when this leader was elected, so no promise is needed any more.</summary>
    private void FollowWithoutLease()
    {
        _termWithoutLease = Term;
        _earlierPromiseEnd = long.MinValue;
    }

    /// <summary>The promise for a response to the leader of the current term.</summary>
    private TimeSpan PromiseToLeader => _termWithoutLease == Term ? TimeSpan.Zero : _promise;
}
