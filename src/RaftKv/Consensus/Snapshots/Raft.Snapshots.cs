namespace RaftKv.Consensus;

// Snapshots: paper §7.
public sealed partial class Raft
{
    /// <summary>The index of the snapshot that the leader is sending to this server, or zero.</summary>
    private LogIndex _incomingSnapshot;

    /// <summary>
    /// The index of the oldest snapshot that this leader is sending to a follower; <see langword="null"/> if there is
    /// none. Followers that do not answer are ignored, so that the log does not grow for them.
    /// </summary>
    internal LogIndex? OldestSnapshotInTransfer
    {
        get
        {
            LogIndex? oldest = null;
            if (Role != Role.Leader)
                return oldest;
            foreach (var follower in _followers)
            {
                // A voter without data answers heartbeats, but gets no chunks.
                if (follower.IsBlank && Configuration.IsVoter(follower.Id))
                    continue;
                if (follower.State == ReplicationState.Snapshot
                    && _now - follower.AnsweredAt < _options.ElectionTimeout.Ticks
                    && !(follower.SnapshotProgress.Snapshot.Index >= oldest))
                    oldest = follower.SnapshotProgress.Snapshot.Index;
            }

            return oldest;
        }
    }

    private void OnSnapshotTaken(SnapshotId snapshot, LogIndex compactThrough)
    {
        // A newer snapshot was received while this one was being written.
        if (snapshot.Index <= Snapshot.Index)
            return;
        CheckOwnSnapshot(snapshot, compactThrough);
        Snapshot = snapshot;
        _configurations.CoverThrough(snapshot.Index);
        Compact(LogIndex.Max(compactThrough, Log.BaseIndex));
        CountCompaction();
    }

    private void Compact(LogIndex through)
    {
        WriteChanges();
        if (Role == Role.Leader)
            _backlog.Settle(Log, through);
        Log.CompactThrough(through);
        var token = _durability.Write(_durability.WrittenIndex, _now);
        _effects.Writes.Add(
            new(token, StorageWriteKind.Compact) { Snapshot = Snapshot, CompactThrough = through });
    }

    private void SendSnapshot(Progress follower)
    {
        var progress = follower.SnapshotProgress;
        if (progress.NeedsChunk(_now))
        {
            // A resent piece must wait for the rate limit, too, because it uses bandwidth again.
            if (_now < _pace.OpensAt)
                _isPaced = true;
            else
                Ask(follower);
        }

        // If this heartbeat is accepted, the follower has installed the snapshot but its reply was lost.
        if (_heartbeatDue)
            SendAppend(follower.Id, ++_lastNumber, progress.Snapshot.Index, progress.Snapshot.Term, default);
    }

    private void Ask(Progress follower)
    {
        var progress = follower.SnapshotProgress;
        // The follower may have been down since this snapshot was chosen. It would need another one right after it.
        if (progress.Offset == 0 && progress.Snapshot.Index < SendableBase)
            progress.Start(Snapshot, _configurations.At(Snapshot.Index));
        var offset = progress.Ask(_now, ref _lastNumber);
        _effects.SnapshotReads.Add(new(follower.Id, progress.Reading, Term, progress.Snapshot, offset));
    }

    private void OnSnapshotRead(in SnapshotRead read, in InstallSnapshot chunk, long windowBytes)
    {
        if (Role != Role.Leader || read.Term != Term || Follower(read.To) is not { } follower
            || follower.State != ReplicationState.Snapshot || follower.SnapshotProgress.Reading != read.Number)
        {
            return;
        }

        var progress = follower.SnapshotProgress;
        if (chunk.Snapshot != progress.Snapshot && chunk.Snapshot.Index < Snapshot.Index)
        {
            // Storage returned the start of a snapshot that is neither the requested one nor the newest.
            progress.Start(Snapshot, _configurations.At(Snapshot.Index));
            return;
        }

        var configuration = chunk.Snapshot == progress.Snapshot
            ? progress.Configuration
            : _configurations.At(chunk.Snapshot.Index);
        var install = chunk with { Configuration = configuration };
        progress.Sent(install, windowBytes, _lastNumber, _now);
        _pace.Sent(chunk.Data.Length, _now);
        Send(new Message(Id, follower.Id, Term, read.Number, install));
    }

    private void OnSnapshotReply(in Message message, Progress follower)
    {
        if (!AnswersRequest(message))
            return;
        follower.Contact.Heard(_now);
        var reply = message.SnapshotReply;
        if (reply.Installed)
        {
            Accepted(follower, message.Number, reply.Snapshot.Index);
            return;
        }

        var progress = follower.SnapshotProgress;
        if (follower.State == ReplicationState.Snapshot && reply.Snapshot == progress.Snapshot)
            progress.Answered(message.Number, reply.NextOffset, _now);
    }

    private void OnInstallSnapshot(in Message message)
    {
        var snapshot = message.InstallSnapshot.Snapshot;
        if (message.Term < Term)
        {
            Reply(message, Message.NoNumber, new SnapshotReply(snapshot, NextOffset: 0, Installed: false));
            return;
        }

        Follow(message.From);
        // A voter always has a configuration. This one has lost its disk, and a snapshot does not bring back its votes.
        if (IsBlank && message.InstallSnapshot.Configuration?.IsVoter(Id) == true)
            return;
        _incomingSnapshot = snapshot.Index;
        if (snapshot.Index <= CommitIndex)
            ReplyInstalled(message);
        else
            _effects.SnapshotChunks.Add(message);
    }

    private void OnSnapshotStored(in Message message, long nextOffset, bool complete)
    {
        var snapshot = message.InstallSnapshot.Snapshot;
        // A leader has every committed entry in its log and applies them from there.
        if (complete && snapshot.Index > CommitIndex && Role != Role.Leader)
            Install(snapshot, message.InstallSnapshot.Configuration ?? Configuration.Empty);
        if (message.Term != Term || Role != Role.Follower)
            return;
        if (snapshot.Index <= CommitIndex)
            ReplyInstalled(message);
        else
            Reply(message, message.Number, new SnapshotReply(snapshot, nextOffset, Installed: false));
    }

    private void Install(SnapshotId snapshot, Configuration configuration)
    {
        var couldCampaign = CanCampaign;
        var suffixMatches = Log.Contains(snapshot.Index, snapshot.Term);
        if (!suffixMatches)
        {
            WriteChanges();
            _durability.Supersede(CommitIndex.Next);
            Log.Restart(snapshot);
            _configurations.Restart(snapshot.Index, configuration);
            OnConfigurationChanged();
            var token = _durability.Write(snapshot.Index, _now);
            _effects.Writes.Add(new(token, StorageWriteKind.Reset) { Snapshot = snapshot });
        }

        Snapshot = snapshot;
        CommitIndex = AppliedIndex = snapshot.Index;
        _effects.Restore = snapshot;
        if (suffixMatches)
        {
            CheckConfiguration(snapshot, configuration);
            _configurations.CoverThrough(snapshot.Index);
            Compact(snapshot.Index);
        }

        // This server may have begun an election while it stored the snapshot that makes it a non-voter.
        if (!CanCampaign)
            Role = Role.Follower;
        // A learner's timer may have run out long ago. As a voter, it would then start an election at once.
        else if (!couldCampaign)
            _electionTimer.Restart(_now);
    }

    private void ReplyInstalled(in Message message)
    {
        var install = message.InstallSnapshot;
        // More entries may have been committed while the piece was being stored.
        if (Contradicts(install.Snapshot.Index, install.Snapshot.Term))
            return;
        Reply(message, message.Number, new SnapshotReply(install.Snapshot, install.TotalBytes, Installed: true));
    }

    private void Reply(in Message request, long number, in SnapshotReply reply) =>
        Send(new Message(Id, request.From, Term, number, reply), Gate());
}
