using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks the properties of a whole cluster after every turn of every node. A violation throws
/// <see cref="InvariantViolationException"/> in the event that caused it.
/// </summary>
internal sealed class ClusterChecks
{
    private readonly NodeViews _nodes;
    private readonly CommittedLog _committed;
    private readonly LogMatching _logMatching = new();
    private readonly ElectionSafety _elections;
    private readonly StateMachineSafety _stateMachines;
    private readonly Beliefs _beliefs;

    /// <param name="nodes">The number of servers that have the ids from 1 on. Others may come later.</param>
    /// <param name="situations">The situations of the run; null: the checks have their own.</param>
    public ClusterChecks(int nodes, Situations? situations = null)
    {
        Situations = situations ?? new();
        _nodes = new NodeViews(nodes);
        _committed = new CommittedLog(_nodes);
        _elections = new ElectionSafety(_committed);
        _stateMachines = new StateMachineSafety(_committed);
        _beliefs = new Beliefs(_nodes, _elections, _committed);
    }

    /// <summary>Raised when a node begins to lead a term.</summary>
    public event Action<NodeId>? Elected;

    /// <summary>Raised when a leader commits for the first time in its term.</summary>
    public event Action<NodeId>? Commits;

    /// <summary>The last index that any node has reported committed.</summary>
    public LogIndex LastCommitted => _committed.LastIndex;

    /// <summary>The term of the entry at <see cref="LastCommitted"/>.</summary>
    public Term LastCommittedTerm => _committed.TermAt(LastCommitted);

    /// <summary>The number of terms that had a leader.</summary>
    public int LedTerms => _elections.Terms;

    /// <summary>The situations that the run has reached.</summary>
    public Situations Situations { get; }

    /// <summary>Whether the other servers are a quorum of the committed configuration, and of any later one.</summary>
    public bool IsQuorumWithout(IReadOnlySet<NodeId> absent)
    {
        var all = _nodes.SelectMany(node => node.Electorates, (node, each) => (Node: node, each.Index, each.Electorate))
            .ToList();
        var inForce = all.Where(each => each.Index <= each.Node.Commit && !absent.Contains(each.Node.Id))
            .Select(each => each.Index).DefaultIfEmpty().Max();

        // A server that has no configuration yet does not vote.
        var present = all.Select(each => each.Node.Id).Except(absent).ToHashSet();
        return all.Count > 0
            && all.TrueForAll(each => each.Index < inForce || each.Electorate.IsQuorum(present.Contains));
    }

    /// <summary>Tells the checks that a node has lost its disk. Its earlier votes and entries still count.</summary>
    public void DiskLost(NodeId id) =>
        _nodes[id] = new NodeView(id) { BeforeDiskLoss = _nodes[id], HasLostVotes = true };

    /// <summary>Tells the checks that the disk of the last <see cref="DiskLost"/> is back, as it was then.</summary>
    public void DiskReturned(NodeId id)
    {
        var substitute = _nodes[id];
        var own = _nodes[id] = substitute.BeforeDiskLoss!;
        if (own.Answered.CompareTo(substitute.Answered) < 0)
            own.Answered = substitute.Answered;
    }

    /// <summary>Tells the checks that a node has lost its disk before it could vote.</summary>
    public void HasLostNoVote(NodeId id) => _nodes[id].HasLostVotes = false;

    /// <summary>
    /// Tells the checks that a node begins again with a snapshot, and has forgotten everything else. It may vote.
    /// </summary>
    public void Repaired(NodeId id, SnapshotId snapshot)
    {
        _nodes[id] = new NodeView(id) { Answered = _nodes[id].Answered };
        BeginsWith(id, snapshot);
        Situations.Reach(Situation.DamagedLogRepaired);
    }

    /// <summary>Tells the checks that a node without a past starts with a snapshot of committed entries.</summary>
    public void BeginsWith(NodeId id, SnapshotId snapshot) =>
        _logMatching.AddCommitted(_nodes[id], new LogIndex(1), snapshot.Index, _committed);

    /// <summary>Tells the checks that the group begins with a snapshot, after a restore or a recovery.</summary>
    public void BeginAt(SnapshotId snapshot, Configuration members)
    {
        _committed.BeginAt(snapshot);
        _logMatching.BeginAt(snapshot, members);
    }

    /// <summary>Checks a node that has recovered from its disk.</summary>
    /// <param name="raft">Its core.</param>
    /// <param name="state">The state of its state machine.</param>
    /// <param name="clock">See <see cref="NodeView.Clock"/>.</param>
    /// <param name="uptime">How long its process has run before.</param>
    public void Started(Raft raft, in ReplicaState state, Func<long?>? clock = null, TimeSpan uptime = default)
    {
        var node = _nodes[raft.Id];
        _beliefs.Started(node);
        LeaderBeliefs.CheckRestart(node, raft, uptime);
        DurablePromises.Restarted(node, raft);
        // Observe checks the recovered entries again.
        node.TruncateTo(LogIndex.Max(raft.FirstIndex, new LogIndex(1)).Previous);
        // A founding member starts with a configuration that is not in its log.
        if (node.Electorates.Count == 0 && raft.Snapshot == SnapshotId.None && !raft.IsBlank
            && raft.ConfigurationAt(LogIndex.Zero) is { Members.Count: > 0 } first)
            node.Add(LogIndex.Zero, new Electorate(first));
        node.Term = raft.Term;
        node.Role = raft.Role;
        node.Commit = raft.CommitIndex;
        node.Applied = LogIndex.Zero;
        _stateMachines.Restored(node, raft.Snapshot.Index, state);
        node.Core = raft;
        node.Clock = clock;
        Observe(raft);
    }

    /// <summary>Checks a node that has finished a turn.</summary>
    public void Observe(Raft raft)
    {
        var node = _nodes[raft.Id];
        Monotonic(node, raft);
        if (_logMatching.Observe(node, raft, _committed))
            Situations.Reach(Situation.EntriesReplaced);
        var hasInstalled = raft.Snapshot.Index > node.Commit;
        if (hasInstalled && node.FormerElectorate > raft.Snapshot.Index && raft.LastIndex >= node.FormerElectorate)
            Situations.Reach(Situation.SnapshotBeforeChangeOfMembers);
        (node.Durable, node.Snapshot) = (raft.DurableIndex, raft.Snapshot.Index);
        node.DurableHardState = raft.DurableHardState;
        var ledTerms = LedTerms;
        _elections.Observe(node, raft);
        if (LedTerms > ledTerms)
        {
            ObserveElected(node, raft);
            Elected?.Invoke(node.Id);
        }

        _beliefs.Observe(node, raft);
        node.Term = raft.Term;
        node.Role = raft.Role;
        if (raft.Role == Role.Leader && raft.CommitIndex > node.Commit && node.LastTermOfCommit < raft.Term)
        {
            node.LastTermOfCommit = raft.Term;
            Commits?.Invoke(node.Id);
        }

        var commitsFirst = raft.CommitIndex > LastCommitted;
        for (; node.Commit < raft.CommitIndex; node.Commit = node.Commit.Next)
            _committed.Report(node, node.Commit.Next, node.TermAt(node.Commit.Next));
        if (commitsFirst)
            _beliefs.Committed(node);
        ConfigurationSafety.ObserveInForce(node, raft);
        if (raft.Role == Role.Leader)
        {
            ConfigurationSafety.ObserveLeader(node, raft);
            MatchIndexes.Observe(node, raft, _nodes);
            if (raft.IsRemoved)
                Situations.Reach(Situation.LeaderRemovesItself);
        }

        node.FormerElectorate = node.Electorates is [.., var (last, _)] ? last : LogIndex.Zero;
        var covered = _committed.TermAt(raft.Snapshot.Index);
        if (raft.Snapshot.Term != covered)
            throw new InvariantViolationException("a snapshot is named after a committed entry",
                $"{node.Id} has snapshot {raft.Snapshot}, but term {covered} is committed there");
    }

    /// <summary>Checks a message that a node is about to send.</summary>
    public void Sending(Raft raft, in Message message)
    {
        var node = _nodes[raft.Id];
        DurablePromises.Sending(node, raft, message);
        _beliefs.Sending(node, raft, message);
        if (message.Kind != MessageKind.VoteReply || !message.VoteReply.Granted)
            return;
        if (_nodes[message.From].HasLostVotes)
            throw new InvariantViolationException("a server that has lost its disk does not vote",
                $"{message.From} votes for {message.To} in term {message.Term}, and may have voted for another before");
        _elections.Voted(message.Term, message.To, message.From);
    }

    /// <summary>Checks a node that has applied an entry.</summary>
    public void Applied(Raft raft, in LogEntry entry, in ReplicaState state) =>
        _stateMachines.Applied(_nodes[raft.Id], entry, state);

    /// <summary>Checks a node that has installed a snapshot.</summary>
    public void Restored(Raft raft, LogIndex index, in ReplicaState state)
    {
        _stateMachines.Restored(_nodes[raft.Id], index, state);
        Situations.Reach(Situation.SnapshotReceived);
    }

    /// <inheritdoc cref="StateMachineSafety.StateAt"/>
    public ReplicaState? StateAt(LogIndex index) => _stateMachines.StateAt(index);

    private void ObserveElected(NodeView node, Raft raft)
    {
        if (raft.Configuration.IsJoint)
            Situations.Reach(Situation.ElectedWhileMembersChange);
        // Its own first entry is behind them.
        var last = node.LastIndex.Previous;
        if (LastCommitted < last && node.TermAt(LastCommitted.Next) != node.TermAt(last))
            Situations.Reach(Situation.ElectedWithEntriesOfSeveralTerms);
    }

    private static void Monotonic(NodeView node, Raft raft)
    {
        if (raft.Term < node.Term)
            throw new InvariantViolationException("term is monotonic", $"{node.Id}: {node.Term} became {raft.Term}");
        if (raft.CommitIndex < node.Commit)
            throw new InvariantViolationException(
                "commit index is monotonic", $"{node.Id}: {node.Commit} became {raft.CommitIndex}");
        if (raft.CommitIndex > raft.LastIndex || raft.DurableIndex > raft.LastIndex || node.Applied > raft.CommitIndex
            || raft.Snapshot.Index > raft.CommitIndex)
            throw new InvariantViolationException("snapshot <= applied <= commit <= last, durable <= last",
                $"{node.Id}: snapshot {raft.Snapshot.Index}, applied {node.Applied}, commit {raft.CommitIndex}, "
                + $"last {raft.LastIndex}, durable {raft.DurableIndex}");
    }
}
