namespace Labs;

/// <summary>
/// One life of a Raft server, with the variables of the paper's figure 2. The judge reads them each time one of your
/// methods returns. The host calls one method at a time, and a crash never interrupts one.
/// </summary>
/// <param name="host">The server's network, timers and disk.</param>
public abstract class RaftServer(IRaftHost host)
{
    /// <summary>Follower, candidate or leader.</summary>
    public Role Role { get; protected set; }

    /// <summary>The latest term that this server has seen.</summary>
    public int CurrentTerm { get; protected set; }

    /// <summary>The id of the server that got this server's vote in the current term; null: none did.</summary>
    public int? VotedFor { get; protected set; }

    /// <summary>The log. Its first entry has index 1.</summary>
    public RaftLog Log { get; protected set; } = new();

    /// <summary>The highest index that this server knows to be committed.</summary>
    public int CommitIndex { get; protected set; }

    /// <summary>The highest index that this server has applied.</summary>
    public int LastApplied { get; protected set; }

    /// <summary>On a leader, by the id of a peer: the index of the next entry to send.</summary>
    public Dictionary<int, int> NextIndex { get; } = [];

    /// <summary>On a leader, by the id of a peer: the highest index that the peer is known to have.</summary>
    public Dictionary<int, int> MatchIndex { get; } = [];

    /// <summary>The server's network, timers and disk.</summary>
    protected IRaftHost Host { get; } = host;

    /// <summary>Begins this life: the first one, or one after a crash. Use it in place of a constructor.</summary>
    public abstract void Start();

    /// <summary>Handles a candidate's request.</summary>
    /// <returns>The reply, which the host sends back; null: none.</returns>
    public abstract RequestVoteReply? OnRequestVote(RequestVote request);

    /// <summary>Handles a peer's reply to a request that this server has sent, maybe long ago.</summary>
    public abstract void OnRequestVoteReply(int from, RequestVote request, RequestVoteReply reply);

    /// <summary>Handles a leader's entries or heartbeat.</summary>
    /// <returns>The reply, which the host sends back; null: none.</returns>
    public abstract AppendEntriesReply? OnAppendEntries(AppendEntries request);

    /// <summary>Handles a peer's reply to a request that this server has sent, maybe long ago.</summary>
    public abstract void OnAppendEntriesReply(int from, AppendEntries request, AppendEntriesReply reply);

    /// <summary>Appends a client's command to the log if this server leads. It does not wait for the commit.</summary>
    /// <returns>The index of the new entry; null if this server is not the leader.</returns>
    public abstract int? Submit(object command);

    /// <summary>Replaces the log up to and including an index with the service's snapshot.</summary>
    /// <param name="index">An index that this server has applied. It is above that of the log's snapshot.</param>
    /// <param name="data">The state of the service after the entry at that index.</param>
    public abstract void Compact(int index, string data);

    /// <summary>Handles a leader's snapshot.</summary>
    /// <returns>The reply, which the host sends back; null: none.</returns>
    public abstract InstallSnapshotReply? OnInstallSnapshot(InstallSnapshot request);

    /// <summary>Handles a peer's reply to a request that this server has sent, maybe long ago.</summary>
    public abstract void OnInstallSnapshotReply(int from, InstallSnapshot request, InstallSnapshotReply reply);

    /// <summary>Handles a message of a type of your own, such as a pre-vote. No lab needs one.</summary>
    public virtual void OnMessage(int from, object message) =>
        throw new InvalidOperationException($"Override {nameof(OnMessage)} to receive {message}.");
}

/// <summary>The states of the paper's figure 4.</summary>
public enum Role
{
    /// <summary>Answers leaders and candidates. Each life begins in this state.</summary>
    Follower,

    /// <summary>Asks for votes.</summary>
    Candidate,

    /// <summary>Takes commands, and replicates its log.</summary>
    Leader,
}
