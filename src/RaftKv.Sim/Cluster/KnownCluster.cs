using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Wire;

namespace RaftKv.Sim.Cluster;

/// <summary>One of the clusters of a run. All have the same name, and each restore or recovery makes another.</summary>
internal sealed class KnownCluster
{
    private readonly string _name;
    private readonly Dictionary<ulong, KnownCluster> _all;
    private ulong _founding;

    /// <param name="world">The world.</param>
    /// <param name="name">The name in messages.</param>
    /// <param name="shards">The number of shards; 0: none.</param>
    /// <param name="all">The clusters of the run by their fingerprints.</param>
    /// <param name="situations">The situations of the run.</param>
    public KnownCluster(
        SimWorld world, string name, int shards, Dictionary<ulong, KnownCluster> all, Situations situations)
    {
        (_name, Shards, _all) = (name, shards, all);
        Groups = [.. Enumerable.Range(0, shards + 1).Select(id => new KnownGroup(world, this, new(id), situations))];
    }

    public int Shards { get; }

    /// <summary>The fingerprint; 0 until the first replica has started.</summary>
    public ulong Founding => _founding;

    /// <summary>The snapshots, members and options of the restore that has made the cluster; null: none has.</summary>
    public string? RestoreInputs { get; set; }

    /// <summary>The first group, and then the shards.</summary>
    public IReadOnlyList<KnownGroup> Groups { get; }

    /// <summary>The groups with the keys of clients.</summary>
    public IEnumerable<int> Stores => Shards == 0 ? [0] : Enumerable.Range(1, Shards);

    /// <summary>The machines that belong to the cluster now.</summary>
    public List<Machine> Nodes { get; } = [];

    /// <summary>A further machine, whose node an operator has left without a vote; null: none.</summary>
    public Machine? Learner { get; set; }

    /// <summary>The <see cref="Nodes"/> and the <see cref="Learner"/>.</summary>
    public List<Machine> AllNodes => Learner is null ? Nodes : [.. Nodes, Learner];

    /// <summary>The machines that a node's options name, if the operator never updates those.</summary>
    public Dictionary<Machine, IReadOnlyList<Machine>> Contacts { get; } = [];

    /// <summary>The machines that a node's options name.</summary>
    public IReadOnlyList<Machine> NamedBy(Machine machine) => Contacts.GetValueOrDefault(machine, Nodes);

    /// <summary>The running servers of a node.</summary>
    public static IEnumerable<KvServer> ServersOf(Machine machine) =>
        machine.Node is { } node ? [node.Server, .. node.Shards?.Shards ?? []] : [];

    /// <summary>The running servers of a group, with their machines.</summary>
    public IEnumerable<(Machine Machine, Raft Raft)> ReplicasOf(int number) =>
        from machine in Nodes
        from server in ServersOf(machine)
        where server.Group.Value == number
        select (machine, server.Replica.Raft);

    /// <summary>The leader of the newest term; null if no server leads.</summary>
    public (Machine Machine, Raft Raft)? LeaderOf(int group) =>
        ReplicasOf(group).Where(each => each.Raft.Role == Role.Leader).OrderBy(each => each.Raft.Term)
            .Select(each => ((Machine, Raft)?)each).LastOrDefault();

    /// <summary>Lets the checks observe a node that is about to start.</summary>
    public StoreNodeOptions Observe(StoreNodeOptions options)
    {
        var address = options.Server.Address;
        var watches = new Dictionary<GroupId, KnownGroup.Watch>();
        return options with
        {
            Observer = (group, store) => watches[group] = new(Groups[group.Value], address, store),
            Started = server =>
            {
                Promise.Refusal.Require(
                    server.Node.Options.NodesReturn == Shards > 0,
                    $"{address} mistakes the layout of a store with {Shards} shards");
                watches[server.Group].Started(server);
            },
            Repairing = (id, damage) =>
            {
                var damaged = Groups[0].ReplicasOf(id.Value).FirstOrDefault(replica => replica.DamagedAt is not null)
                    ?? throw Promise.Repair.Broken($"nobody has damaged the files of {address}, but: {damage.Message}");
                damaged.IsRepaired = true;
            },
        };
    }

    /// <summary>Whether a server of each shard knows the nodes of a map as its voters, and no other member.</summary>
    public bool HaveShardsArrived(ShardMap map) => Stores.All(shard => ReplicasOf(shard).Any(
        replica => replica.Raft.Configuration.Members
            .Select(member => member.Role == MemberRole.Voter ? ReplicaId.NodeOf(member.Id).Value : 0).Order()
            .SequenceEqual(map.Shards[shard - 1])));

    /// <summary>Tells the checks that the files of a node are damaged, so that it may ask for a repair.</summary>
    public void NoteDamage(Machine machine)
    {
        foreach (var group in Groups)
        {
            foreach (var replica in group.ReplicasOf(machine.Id))
                replica.DamagedAt = group.Applied;
        }
    }

    /// <summary>Tells the checks that a node has lost its data.</summary>
    public void Forget(Machine machine)
    {
        foreach (var group in Groups)
            group.Forget(machine.Id);
    }

    /// <summary>All replicas have the same fingerprint, and no other cluster has it.</summary>
    /// <remarks>Restores with equal inputs share it. Their incarnations keep those clusters apart.</remarks>
    public void RequireFounding(string replica, ulong founding)
    {
        if (founding == 0 || founding == _founding)
            return;
        var isTwin = RestoreInputs is not null && _all.GetValueOrDefault(founding)?.RestoreInputs == RestoreInputs;
        if (_founding != 0 || !(isTwin || _all.TryAdd(founding, this)))
        {
            throw Promise.Identity.Broken($"{replica} belongs to {this}, but has the fingerprint of "
                + (_all.GetValueOrDefault(founding)?._name ?? "another cluster"));
        }

        _founding = founding;
    }

    /// <summary>A member that runs the last release can read a new entry.</summary>
    /// <remarks>A member that is older than the recorded protocol has joined later, and is refused.</remarks>
    public void RequireReadable(string replica, in LogEntry entry, IEnumerable<Member> readers, int recorded)
    {
        if (entry.Kind != EntryKind.Command || recorded > Machine.LastProtocol || !AllNodes.Exists(IsOlder))
            return;
        if (ReleasedCommand.WhyUnreadable(entry.Data.Span) is not { } reason || OlderAmong(readers) is not { } older)
            return;
        throw Promise.Upgrade.Broken(
            $"{replica} writes {KvCommand.Decode(entry.Data).Request} in entry {entry.Index}, but {older.Address} has "
            + $"protocol {older.Protocol} and cannot read {reason}; the command must wait for a newer version");
    }

    /// <summary>Whether a running node votes in the first group.</summary>
    public static bool IsVoter(Machine machine) =>
        machine.Server?.Replica.Raft is { } raft && raft.Configuration.IsVoter(raft.Id);

    public override string ToString() => _name;

    private static bool IsOlder(Machine node) => node.Protocol < ProtocolVersions.Supported.Newest;

    private Machine? OlderAmong(IEnumerable<Member> members) =>
        AllNodes.Find(node => IsOlder(node) && members.Any(member => ReplicaId.NodeOf(member.Id).Value == node.Id));
}
