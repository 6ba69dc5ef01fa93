namespace RaftKv.Consensus;

/// <summary>A follower's signs of life, as its leader sees them. All times are in ticks.</summary>
/// <remarks>
/// The rule: any message shows that a follower lives, but only timely progress keeps its leader in office. That is the
/// response to a round, which counts from the round's start, or an advance of the data that the next round waits
/// behind. So a leader stays on a narrow link, and leaves on a link that only delays. Reads and leases rely on none of
/// this, but on <see cref="HeartbeatRounds"/> and on promises.
/// </remarks>
internal sealed class FollowerContact(Progress follower, RaftOptions options)
{
    /// <summary>When the follower's replica of this group last sent a message, or the leader took over.</summary>
    public long LastMessageAt { get; private set; }

    /// <summary>The time of the last progress that keeps the leader in office.</summary>
    public long FollowedAt { get; private set; } = long.MinValue;

    /// <summary>The time of the last sign of life of either kind.</summary>
    public long AnsweredAt => Math.Max(LastMessageAt, FollowedAt);

    /// <summary>The end of the follower's promise for the leader's <see cref="Lease"/>.</summary>
    public long PromisedUntil { get; set; } = long.MinValue;

    /// <summary>When the follower last turned out to have lost its data. Earlier rounds bring no promise.</summary>
    public long PromisesForgottenAt { get; private set; } = long.MinValue;

    /// <summary>Starts again for a new leader.</summary>
    public void Restart(long now)
    {
        LastMessageAt = now;
        FollowedAt = long.MinValue;
        PromisedUntil = long.MinValue;
    }

    /// <summary>Notes that the follower has lost its data.</summary>
    public void ForgetPromises(long now)
    {
        PromisedUntil = long.MinValue;
        PromisesForgottenAt = now;
    }

    /// <summary>Ends the follower's silence.</summary>
    public void Heard(long now) => LastMessageAt = now;

    /// <summary>Notes that the data ahead of the next round has advanced.</summary>
    public void DataAdvanced(long now) => Followed(now);

    /// <summary>
    /// Notes the response to a further round. The heartbeats that have piled up behind a backlog need the link, too, so
    /// each response earns a quarter of an interval. That is enough only for responses that catch up quickly.
    /// </summary>
    public void RoundAnswered(long begunAt, long now)
    {
        var earned = Math.Min(now, FollowedAt + (options.HeartbeatInterval.Ticks / 4));
        Followed(Math.Max(earned, begunAt));
    }

    private void Followed(long at)
    {
        // A follower that has lost its data helps to commit nothing.
        if (!follower.IsBlank && !follower.HasLostEntries)
            FollowedAt = Math.Max(FollowedAt, at);
    }
}
