using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>
/// What has happened in one group of one cluster. Each term, leader and entry of a replica must come from this group.
/// </summary>
internal sealed class KnownGroup(SimWorld world, KnownCluster cluster, int number)
{
    private readonly Dictionary<(LogIndex, Term), LogStep> _steps = [];
    private readonly Dictionary<LogIndex, (string By, ReplicaState State, TimeSpan At)> _applied = [];
    private readonly HashSet<(Term, NodeId)> _candidates = [];
    private readonly Dictionary<NodeId, Watch> _replicas = [];
    private LogStep? _origin;
    private LogIndex? _first;

    /// <summary>The state with which the group must begin; null if it begins empty.</summary>
    public FirstState? FirstState { get; set; }

    /// <summary>The last index that any replica has applied.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>The highest term in which a replica has stood for election.</summary>
    public Term HighestTerm { get; set; }

    public bool HasHistory { get; private set; }

    /// <summary>The revision at <see cref="Applied"/>.</summary>
    public long Revision { get; private set; }

    /// <summary>The members at <see cref="Applied"/>; null before the first entry.</summary>
    public Configuration? Members { get; private set; }

    /// <summary>The step that leads to the state after an entry.</summary>
    public LogStep? StepAt(LogIndex index, Term term) => _steps.GetValueOrDefault((index, term)) ?? _origin;

    /// <summary>When the first replica has applied an entry; null if none has.</summary>
    public TimeSpan? AppliedAt(LogIndex index) => _applied.TryGetValue(index, out var first) ? first.At : null;

    /// <summary>The replicas of a node, as they were after their last turn.</summary>
    public IEnumerable<Watch> ReplicasOf(int node) => _replicas
        .Where(replica => ReplicaId.NodeOf(replica.Key).Value == node).Select(replica => replica.Value);

    /// <summary>Tells the checks that a node has lost its data.</summary>
    public void Forget(int node)
    {
        foreach (var id in _replicas.Keys.Where(id => ReplicaId.NodeOf(id).Value == node).ToArray())
            _replicas.Remove(id);
    }

    private void Started(Watch watch, KvServer server)
    {
        var raft = server.Replica.Raft;
        if (_first is null)
            (_first, HighestTerm) = (raft.Snapshot.Index, raft.Term > HighestTerm ? raft.Term : HighestTerm);
        if (FirstState is not null && raft.Snapshot.Index == _first && raft.LastIndex == _first)
            _origin = FirstState.Check(watch.Name, server);
        if (_replicas.TryGetValue(raft.Id, out var earlier))
            RequireKept(earlier, raft);
        _replicas[raft.Id] = watch;
        Compare(watch, raft.Snapshot.Index, server.StateMachine);
    }

    private static void RequireKept(Watch earlier, Raft raft)
    {
        if (earlier is { DamagedAt: { } damagedAt, IsRepaired: true })
        {
            Promise.Repair.Require(
                raft.Snapshot.Index > damagedAt,
                $"{earlier.Name} is repaired with snapshot {raft.Snapshot}, which has no entry from after the damage");
        }
        else if (raft.LastIndex < earlier.Durable.Index || raft.Term < earlier.DurableTerm)
        {
            throw new InvariantViolationException(
                earlier.DamagedAt is null ? "durable state survives" : Promise.Repair.Name,
                $"{earlier.Name} starts in term {raft.Term} with entries up to {raft.LastIndex}, but had term "
                + $"{earlier.DurableTerm} and entry {earlier.Durable.Index} on its disk");
        }
    }

    private void Observe(string name, Raft raft)
    {
        cluster.RequireFounding(name, raft.Configuration.Founding);
        if (raft.Role is Role.Candidate or Role.Leader && _candidates.Add((raft.Term, raft.Id)))
            HighestTerm = raft.Term > HighestTerm ? raft.Term : HighestTerm;
        if (raft.Term > HighestTerm || (raft.Leader != NodeId.None && !_candidates.Contains((raft.Term, raft.Leader))))
        {
            throw Promise.Identity.Broken(
                $"{name} has term {raft.Term} and leader {raft.Leader}, which come from no election of {cluster}");
        }

        var (log, index) = (raft.Log, raft.LastIndex);
        while (index > log.BaseIndex && !_steps.ContainsKey((index, log.TermAt(index))))
            index = index.Previous;
        for (; index < log.LastIndex; index = index.Next)
        {
            var entry = log[index.Next];
            if (entry.Term != Term.Zero && !_candidates.Contains((entry.Term, raft.Id)))
            {
                throw Promise.Identity.Broken(
                    $"{name} has entry {entry.Index} of term {entry.Term}, which no leader of {cluster} has made");
            }

            cluster.RequireReadable(name, entry);
            var copy = entry with { Data = entry.Data.ToArray() };
            _steps.Add((entry.Index, entry.Term), new LogStep(StepAt(index, log.TermAt(index)), copy));
        }
    }

    private void Compare(Watch watch, LogIndex index, KvStateMachine store)
    {
        // A blank replica has not got the first state yet.
        if (index == LogIndex.Zero)
            return;
        var state = ReplicaState.Of(store);
        if (_applied.TryAdd(index, (watch.Name, state, world.Now)))
        {
            if (index <= Applied)
                return;
            (Applied, Revision, HasHistory) = (index, store.Revision, store.HasHistory);
            Members = watch.Server!.Replica.Raft.ConfigurationAt(index);
        }
        else if (_applied[index] is var (first, expected, _) && state != expected)
        {
            throw new InvariantViolationException("equal states at equal applied index",
                $"{watch.Name} and {first} have applied index {index}, but differ in {state.DifferenceFrom(expected)}");
        }
    }

    private string NameOf(string address) => number == 0 ? address : $"shard {number} on {address}";

    /// <summary>Observes one incarnation of a replica.</summary>
    internal sealed class Watch(KnownGroup group, string address, KvStateMachine store) : ReplicaObserver
    {
        private (Role, Term, NodeId, LogIndex, Term) _seen;

        public string Name { get; } = group.NameOf(address);

        public KvServer? Server { get; private set; }

        /// <summary>The last entry on the replica's disk.</summary>
        public (Term Term, LogIndex Index) Durable { get; private set; }

        public Term DurableTerm { get; private set; }

        /// <summary>The last applied index of the group when the operator damaged the replica's files.</summary>
        public LogIndex? DamagedAt { get; set; }

        /// <summary>Whether a later incarnation has begun to repair the damage.</summary>
        public bool IsRepaired { get; set; }

        public void Started(KvServer server)
        {
            Server = server;
            group.Started(this, server);
            TurnEnded();
        }

        public override void Sending(in Message message) => Observe(Server!.Replica.Raft);

        public override void Applied(in LogEntry entry)
        {
            Observe(Server!.Replica.Raft);
            group.Compare(this, entry.Index, store);
        }

        public override void Restored(SnapshotId snapshot) => group.Compare(this, snapshot.Index, store);

        public override void TurnEnded()
        {
            if (Server?.Replica.Raft is not { } raft)
                return;
            Observe(raft);
            // The entries before the base are in a snapshot that is still on its way to the disk.
            Durable = raft.DurableIndex >= raft.Log.BaseIndex
                ? (raft.Log.TermAt(raft.DurableIndex), raft.DurableIndex)
                : default;
            DurableTerm = raft.DurableHardState.Term;
        }

        private void Observe(Raft raft)
        {
            var now = (raft.Role, raft.Term, raft.Leader, raft.LastIndex, raft.Log.LastTerm);
            if (now == _seen)
                return;
            _seen = now;
            group.Observe(Name, raft);
        }
    }
}
