using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Keeps the log from outgrowing its memory while a snapshot is saved, or waits for disk space.</summary>
internal sealed class LogPacing(
    IReplicaLoop replica, Raft raft, ReplicaOptions options, SnapshotSpace space, Func<bool> isSaving)
{
    /// <summary>
    /// The part of the log's limit that a full snapshot releases as it proceeds. It begins with half of the log and the
    /// trailing entries, so about this part is free.
    /// </summary>
    private const int PacedPartOfLog = 3;

    /// <summary>The log may be so much longer while a snapshot waits for space, to let deletions pass.</summary>
    private const double WaitingLogFactor = 1.4;

    // The full snapshot that is being written, and the sizes of the state and the log at its beginning.
    private (ReplicaCut Cut, long StateBytes, long LogBytes)? _fullSave;

    // The leader's last entry while its log is too long, and since when that has not changed.
    private (LogIndex Last, long Since)? _standstill;
    private LogIndex _noOp;

    public PacedProposals Paced { get; } = new(replica, options.Raft.MaxUncommittedBytes);

    /// <summary>
    /// Whether the leader must accept no command, because its log could use up the memory before the snapshot is saved
    /// that shortens it.
    /// </summary>
    public bool IsLogTooLong => isSaving()
        ? LogBytes >= PacedLimit(MaxLogBytes, MaxLogBytes / PacedPartOfLog)
        : space.IsWaiting && LogBytes >= WaitingLogFactor * MaxLogBytes;

    /// <summary>Whether commands wait for the next steps of a full snapshot. Those then start a turn.</summary>
    public bool PacesCommands => _fullSave is not null && raft.Role == Role.Leader && IsLogTooLong;

    /// <summary>
    /// Whether a follower must accept no entries until it has saved, restored or applied what fills its log. It allows
    /// a quarter more than the leader, so that the leader usually stops first. That costs less than sending again.
    /// </summary>
    public bool RefusesEntries => isSaving() || replica.State.IsRestoring || replica.Applied < raft.CommitIndex
        ? LogBytes >= PacedLimit(1.25 * MaxLogBytes, MaxLogBytes / 4)
        : space.IsWaiting && LogBytes >= 1.25 * WaitingLogFactor * MaxLogBytes;

    private long LogBytes => CompactionPolicy.MemoryOf(raft.Log);

    private long MaxLogBytes => options.MaxLogBytes;

    public void FullSaveBegan(ReplicaCut cut, long stateBytes) => _fullSave = (cut, Math.Max(1, stateBytes), LogBytes);

    public void FullSaveEnded() => _fullSave = null;

    /// <summary>
    /// Releases the commands that may go on. A leader that has waited for its snapshot for an election timeout appends
    /// a no-op, because only a flush of its log shows the core that the disk hangs.
    /// </summary>
    public void TurnEnded(long now)
    {
        if (!PacesCommands)
            Paced.Release();
        if (raft is not { Role: Role.Leader, IsOnlyVoter: false } || !isSaving() || !IsLogTooLong)
        {
            _standstill = null;
        }
        else if (_standstill is not var (last, since) || last != raft.LastIndex)
        {
            _standstill = (raft.LastIndex, now);
        }
        else if (now - since >= options.Raft.ElectionTimeout.Ticks && _noOp != last && _noOp != last.Next)
        {
            _noOp = last.Next;
            replica.Enqueue(Input.Mark(default));
        }
    }

    /// <summary>
    /// Lowers a limit of the log while a full snapshot is saved, and raises it as the snapshot proceeds. Such a
    /// snapshot may take long. This way all writes slow down, instead of timing out at its end.
    /// </summary>
    private double PacedLimit(double limit, long mostPacedBytes)
    {
        if (_fullSave is not var (cut, stateBytes, logBytes))
            return limit;
        var unsaved = Math.Max(0, 1 - ((double)cut.WrittenBytes / stateBytes));
        var pacedBytes = Math.Clamp(limit - logBytes, 0, mostPacedBytes);
        return limit - (unsaved * pacedBytes);
    }
}
