namespace Labs;

/// <summary>
/// Raft as the paper's figures 2 and 13 describe it, in four parts: terms, elections, replication and snapshots. It has
/// two of the paper's extras: a new leader appends a no-op (§8), and a follower helps it to find where their logs
/// agree (§5.3).
/// </summary>
public sealed class MyRaft(IRaftHost host) : RaftServer(host)
{
    private const int HeartbeatMilliseconds = 100;
    private const int ElectionMilliseconds = 300;

    // A set, because the network may deliver a vote twice.
    private readonly HashSet<int> _votes = [];

    private int SnapshotIndex => Log.Snapshot.LastIncludedIndex;

    // Terms and the disk (§5.1)

    public override void Start()
    {
        if (Host.Load() is { } saved)
        {
            CurrentTerm = saved.CurrentTerm;
            VotedFor = saved.VotedFor;
            Log = saved.Log;
            RestoreService();
        }

        ResetElectionTimer();
    }

    /// <summary>Writes what a crash must not erase. Each change of these three is followed by this call.</summary>
    private void Save() => Host.Save(CurrentTerm, VotedFor, Log);

    /// <summary>Moves on to a later term. Every request and every reply passes here first.</summary>
    private void ObserveTerm(int term)
    {
        if (term <= CurrentTerm)
            return;
        CurrentTerm = term;
        VotedFor = null;
        Role = Role.Follower;
        Save();
    }

    /// <summary>Whether a reply still matters: this server has the term and the role in which it asked.</summary>
    private bool IsCurrent(Request request, Reply reply, Role role)
    {
        ObserveTerm(reply.Term);
        return Role == role && request.Term == CurrentTerm;
    }

    private bool IsMajority(int servers) => servers * 2 > Host.Peers.Count + 1;

    // Elections (§5.2, §5.4.1)

    /// <summary>Draws a new time-out each time, so that two candidates do not split the votes again.</summary>
    private void ResetElectionTimer() =>
        Host.SetTimer("election", Host.Random(ElectionMilliseconds, 2 * ElectionMilliseconds), OnElectionTimeout);

    private void OnElectionTimeout()
    {
        // The timer runs in every role, so a leader that steps down needs no new one.
        ResetElectionTimer();
        if (Role != Role.Leader)
            StartElection();
    }

    private void StartElection()
    {
        Role = Role.Candidate;
        CurrentTerm++;
        VotedFor = Host.Id;
        Save();
        _votes.Clear();
        _votes.Add(Host.Id);
        foreach (var peer in Host.Peers)
            Host.Send(peer, new RequestVote(CurrentTerm, Host.Id, Log.LastIndex, Log.LastTerm));
    }

    public override RequestVoteReply OnRequestVote(RequestVote request)
    {
        ObserveTerm(request.Term);
        var isFree = VotedFor is null || VotedFor == request.CandidateId;
        if (request.Term < CurrentTerm || !isFree || !IsUpToDate(request))
            return new RequestVoteReply(CurrentTerm, VoteGranted: false);

        VotedFor = request.CandidateId;
        Save();
        ResetElectionTimer();
        return new RequestVoteReply(CurrentTerm, VoteGranted: true);
    }

    /// <summary>
    /// Whether the candidate's log is at least as up-to-date as ours. A committed entry is on a majority, so a
    /// candidate without it fails this test on at least one of the voters that it needs.
    /// </summary>
    private bool IsUpToDate(RequestVote request)
    {
        if (request.LastLogTerm != Log.LastTerm)
            return request.LastLogTerm > Log.LastTerm;
        return request.LastLogIndex >= Log.LastIndex;
    }

    public override void OnRequestVoteReply(int from, RequestVote request, RequestVoteReply reply)
    {
        if (!IsCurrent(request, reply, Role.Candidate) || !reply.VoteGranted)
            return;
        _votes.Add(from);
        if (IsMajority(_votes.Count))
            BecomeLeader();
    }

    private void BecomeLeader()
    {
        Role = Role.Leader;
        foreach (var peer in Host.Peers)
        {
            NextIndex[peer] = Log.LastIndex + 1;
            MatchIndex[peer] = 0;
        }

        // Entries of earlier terms are committed only together with one of this term. A no-op is the first.
        AppendToOwnLog(command: null);
        SendHeartbeats();
    }

    // Replication, on the leader (§5.3, §5.4.2)

    public override int? Submit(object command)
    {
        if (Role != Role.Leader)
            return null;
        AppendToOwnLog(command);
        foreach (var peer in Host.Peers)
            Replicate(peer);
        return Log.LastIndex;
    }

    private void AppendToOwnLog(object? command)
    {
        Log.Append(new Entry(CurrentTerm, command));
        Save();
    }

    /// <summary>Keeps the followers from starting elections. It also repeats whatever the network has lost.</summary>
    private void SendHeartbeats()
    {
        if (Role != Role.Leader)
            return;
        foreach (var peer in Host.Peers)
            Replicate(peer);
        Host.SetTimer("heartbeat", HeartbeatMilliseconds, SendHeartbeats);
    }

    /// <summary>Sends a follower everything that it seems to lack.</summary>
    private void Replicate(int peer)
    {
        var previous = NextIndex[peer] - 1;
        if (previous < SnapshotIndex)
        {
            SendSnapshot(peer);
            return;
        }

        var entries = Log.From(previous + 1);
        Host.Send(peer, new AppendEntries(CurrentTerm, Host.Id, previous, Log.TermAt(previous), entries, CommitIndex));
    }

    public override void OnAppendEntriesReply(int from, AppendEntries request, AppendEntriesReply reply)
    {
        if (!IsCurrent(request, reply, Role.Leader))
            return;
        if (reply.Success)
        {
            // The request says what the follower has. Our log and nextIndex may have changed since we sent it.
            NoteMatch(from, request.PrevLogIndex + request.Entries.Count);
        }
        else if (reply is Mismatch mismatch && request.PrevLogIndex == NextIndex[from] - 1)
        {
            NextIndex[from] = Math.Max(mismatch.TryIndex, MatchIndex[from] + 1);
            Replicate(from);
        }
    }

    private void NoteMatch(int peer, int index)
    {
        // Replies overtake each other, so a late one must not take anything back.
        MatchIndex[peer] = Math.Max(MatchIndex[peer], index);
        NextIndex[peer] = Math.Max(NextIndex[peer], index + 1);
        AdvanceCommitIndex();
    }

    /// <summary>
    /// Commits the newest entry of this term that a majority has. Copies of an older entry prove nothing: a candidate
    /// with a later last term could still win, and replace it (figure 8).
    /// </summary>
    private void AdvanceCommitIndex()
    {
        for (var index = Log.LastIndex; index > CommitIndex && Log.TermAt(index) == CurrentTerm; index--)
        {
            var copies = 1 + Host.Peers.Count(peer => MatchIndex[peer] >= index);
            if (IsMajority(copies))
            {
                Commit(index);
                return;
            }
        }
    }

    /// <summary>Raises the commit index, and gives the newly committed commands to the service.</summary>
    private void Commit(int index)
    {
        CommitIndex = Math.Max(CommitIndex, index);
        while (LastApplied < CommitIndex)
        {
            LastApplied++;
            Host.Apply(LastApplied, Log[LastApplied].Command);
        }
    }

    // Replication, on a follower (§5.3)

    public override AppendEntriesReply OnAppendEntries(AppendEntries request)
    {
        if (!FollowSender(request))
            return new AppendEntriesReply(CurrentTerm, Success: false);
        if (!Has(request.PrevLogIndex, request.PrevLogTerm))
            return new Mismatch(CurrentTerm, FirstDoubtfulIndex(request.PrevLogIndex));

        var index = request.PrevLogIndex;
        foreach (var entry in request.Entries)
        {
            index++;
            // A late request may repeat entries. Those after them must stay, because we may have acknowledged them.
            if (Has(index, entry.Term))
                continue;
            Log.RemoveFrom(index);
            Log.Append(entry);
        }

        Save();
        // Beyond this request, our log may still differ from the leader's.
        Commit(Math.Min(request.LeaderCommit, index));
        return new AppendEntriesReply(CurrentTerm, Success: true);
    }

    /// <summary>Accepts the sender of a request as the leader, unless its term is over.</summary>
    private bool FollowSender(Request request)
    {
        ObserveTerm(request.Term);
        if (request.Term < CurrentTerm)
            return false;
        Role = Role.Follower;
        ResetElectionTimer();
        return true;
    }

    /// <summary>Whether we have a leader's entry. A snapshot is committed, so every leader agrees with it.</summary>
    private bool Has(int index, int term) =>
        index <= SnapshotIndex || (index <= Log.LastIndex && Log.TermAt(index) == term);

    /// <summary>Lets the leader go back by a whole term after a mismatch, and not entry by entry.</summary>
    private int FirstDoubtfulIndex(int mismatch)
    {
        if (mismatch > Log.LastIndex)
            return Log.LastIndex + 1;
        var first = mismatch;
        while (first - 1 > CommitIndex && Log.TermAt(first - 1) == Log.TermAt(mismatch))
            first--;
        return first;
    }

    // Snapshots (§7)

    public override void Compact(int index, string data)
    {
        Log.StartAfter(new Snapshot(index, Log.TermAt(index), data));
        Save();
    }

    private void SendSnapshot(int peer)
    {
        var (index, term, data) = Log.Snapshot;
        Host.Send(peer, new InstallSnapshot(CurrentTerm, Host.Id, index, term, data));
    }

    public override InstallSnapshotReply OnInstallSnapshot(InstallSnapshot request)
    {
        // A late snapshot has nothing new.
        if (!FollowSender(request) || request.LastIncludedIndex <= CommitIndex)
            return new InstallSnapshotReply(CurrentTerm);

        // The entries after the snapshot stay only if our log agrees with it.
        if (!Has(request.LastIncludedIndex, request.LastIncludedTerm))
            Log.RemoveFrom(request.LastIncludedIndex);
        Log.StartAfter(new Snapshot(request.LastIncludedIndex, request.LastIncludedTerm, request.Data));
        Save();
        RestoreService();
        return new InstallSnapshotReply(CurrentTerm);
    }

    public override void OnInstallSnapshotReply(int from, InstallSnapshot request, InstallSnapshotReply reply)
    {
        if (IsCurrent(request, reply, Role.Leader))
            NoteMatch(from, request.LastIncludedIndex);
    }

    private void RestoreService()
    {
        Host.Restore(Log.Snapshot);
        CommitIndex = SnapshotIndex;
        LastApplied = SnapshotIndex;
    }

    /// <summary>A failed consistency check, with the index from which the leader should try next.</summary>
    private sealed record Mismatch(int Term, int TryIndex) : AppendEntriesReply(Term, Success: false);
}
