using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>The checks of Raft's invariants for the groups of embedded programs, in each life of a cluster.</summary>
internal sealed class EmbeddedGroups(SimWorld world, int programs)
{
    private readonly Dictionary<(string Directory, GroupId Id), Group> _groups = [];

    /// <summary>The situations that any group has reached.</summary>
    public Situations Situations { get; } = new();

    /// <summary>Creates the observer for a start of a replica. Directories of one name belong to one life.</summary>
    public Observer Observe(string directory, GroupId id, Func<ReplicaState> state)
    {
        if (!_groups.TryGetValue((directory, id), out var group))
            _groups.Add((directory, id), group = new Group(new ClusterChecks(programs, Situations)));
        return new Observer(group, world.Scheduler, state) { Group = id };
    }

    /// <summary>Forgets a group that all programs have deleted, so that they can found it again.</summary>
    public void Forget(string directory, GroupId id) => _groups.Remove((directory, id));

    /// <summary>The checks of one group, and the servers that have started in it.</summary>
    internal sealed record Group(ClusterChecks Checks)
    {
        public HashSet<NodeId> Started { get; } = [];
    }

    /// <summary>Observes one incarnation of a replica.</summary>
    internal sealed class Observer : ReplicaChecks
    {
        private readonly Group _group;

        public Observer(Group group, Scheduler scheduler, Func<ReplicaState> state)
            : base(group.Checks, scheduler, state) => _group = group;

        /// <summary>Call this when the replica has recovered. In a restored group, it begins with a snapshot.</summary>
        public void Begin(Raft raft)
        {
            if (_group.Started.Count == 0 && raft.Snapshot != SnapshotId.None)
                _group.Checks.BeginAt(raft.Snapshot, raft.Configuration);
            if (_group.Started.Add(raft.Id))
                _group.Checks.BeginsWith(raft.Id, raft.Snapshot);
            Started(raft);
        }
    }
}
