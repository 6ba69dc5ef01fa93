namespace RaftKv.Consensus;

/// <summary>
/// The heartbeat rounds of one leader: 1, 2, 3 … Every AppendEntries contains the number of the newest round, and the
/// response repeats it. If a quorum has answered a round, this server was still the leader when the round began.
/// CheckQuorum, ReadIndex and leases (dissertation §6.2, §6.4) rely on this.
/// </summary>
internal sealed class HeartbeatRounds
{
    private const int Remembered = 64;

    private readonly long[] _begun = new long[Remembered];

    /// <summary>The newest round.</summary>
    public long Last { get; private set; }

    /// <summary>The newest round that a quorum has answered; 0 if there is none.</summary>
    public long Confirmed { get; private set; }

    /// <summary>
    /// When the confirmed round began, in ticks. That is before any of its messages was sent. Before the
    /// first confirmed round, this is the time of the election.
    /// </summary>
    public long ConfirmedAt { get; private set; }

    /// <summary>Starts again for a new leader.</summary>
    public void Restart(long now) => (Last, Confirmed, ConfirmedAt) = (0, 0, now);

    /// <summary>Begins a new round. Its messages must be sent after this.</summary>
    public void Begin(long now) => _begun[++Last % Remembered] = now;

    /// <summary>When a round began; the earliest time if that is unknown.</summary>
    public long BegunAt(long round) =>
        round > 0 && Last - round < Remembered ? _begun[round % Remembered] : long.MinValue;

    /// <summary>Records that a quorum has answered a round.</summary>
    /// <returns>Whether the round is newer than the last confirmed one.</returns>
    public bool Confirm(long round)
    {
        if (round <= Confirmed)
            return false;
        Confirmed = round;
        // The time of a very old round has been overwritten. Keep the earlier time, which is safe.
        if (Last - round < Remembered)
            ConfirmedAt = _begun[round % Remembered];
        return true;
    }
}
