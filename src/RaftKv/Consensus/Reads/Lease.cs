namespace RaftKv.Consensus;

/// <summary>
/// While the lease holds, no other server can be elected, so the leader may answer reads alone (dissertation §6.4.1).
/// </summary>
/// <remarks>
/// <para>
/// A voter's response to a round may contain a promise: for that time after receiving the round, the voter neither
/// votes nor stands for election. The round began before the voter received it, so the leader counts from its
/// beginning. It also shortens the time, because its own clock may be slow and the voter's fast. The lease holds while
/// the leader and the voters with a running promise are a quorum. Every election needs one of them.
/// </para>
/// <para>
/// A voter notes the end of each promise, and checks it wherever it stands or votes. It promises at most its own
/// election timeout, and stores that time before it first promises it. After a restart it waits for the stored time,
/// whatever its options are then. So the leader assumes nothing about a voter's options or release: without a promise,
/// a read takes a round.
/// </para>
/// <para>
/// A promise ends early only if no lease relies on it: the leader itself stands again, it has given up its lease for a
/// transfer, or a later leader has declared that it takes none.
/// </para>
/// </remarks>
internal sealed class Lease(RaftOptions options, Func<NodeId, Progress?> followerOf)
{
    /// <summary>The longest promise. A restart waits for it, even one that corrects a far too long timeout.</summary>
    public static readonly TimeSpan LongestPromise = TimeSpan.FromSeconds(10);

    private readonly double _safeShare = (1 - options.ClockDriftBound) / (1 + options.ClockDriftBound);

    private readonly Func<NodeId, long> _promisedUntil = voter =>
        voter == options.Id ? long.MaxValue : followerOf(voter)?.Contact.PromisedUntil ?? long.MinValue;

    private bool _isOffered;

    /// <summary>The promise that a server with these options gives, once it has stored it.</summary>
    public static TimeSpan PromiseOf(RaftOptions options) => options.LeaseReads
        ? TimeSpan.FromTicks(Math.Min(options.ElectionTimeout.Ticks, LongestPromise.Ticks))
        : TimeSpan.Zero;

    /// <summary>Starts again for a new leader.</summary>
    public void Restart() => _isOffered = options.LeaseReads;

    /// <summary>
    /// Gives up the lease until the next election. This leader has told a server to start an election at once, and that
    /// message may arrive at any time.
    /// </summary>
    public void GiveUp() => _isOffered = false;

    /// <summary>Notes the promise in a response to the round that began at <paramref name="begunAt"/>.</summary>
    public void Extend(Progress follower, in AppendReply reply, long begunAt, long now)
    {
        var contact = follower.Contact;
        var promise = Math.Min(reply.Promise.Ticks, LongestPromise.Ticks);
        // A follower that has lost its data has forgotten its promises, too. Some of them may still be on their way.
        if (reply.IsBlank || follower.HasLostEntries)
            contact.ForgetPromises(now);
        else if (promise > 0 && begunAt > contact.PromisesForgottenAt)
            contact.PromisedUntil = Math.Max(contact.PromisedUntil, begunAt + (long)(promise * _safeShare));
    }

    /// <summary>Whether the leader has the lease now.</summary>
    public bool IsHeld(Configuration configuration, long now) =>
        _isOffered && now < configuration.Reached(_promisedUntil);
}
