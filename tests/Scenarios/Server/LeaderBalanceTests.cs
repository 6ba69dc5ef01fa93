using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>After a node has returned, it leads its share of the groups again.</summary>
public sealed class LeaderBalanceTests
{
    private const int Groups = 10;

    private static readonly Configuration _members = new(Enumerable.Range(1, 3).Select(id =>
        new Member(new NodeId(id), $"n{id}", MemberRole.Voter)));

    private readonly SimWorld _world = new(seed: 1);
    private readonly Replica<bool>?[,] _replicas = new Replica<bool>?[3, Groups];
    private long _stateBytes;
    private Func<int, int, int> _priorityOf = (_, _) => RaftOptions.HighestPriority;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Leaders_spread_over_the_nodes(bool spreads)
    {
        foreach (var member in _members.Members)
            _world.AddNode(member.Address, platform => _ = StartAsync(member, platform, spreads)).Start();
        Assert.True(_world.RunUntil(() => Leaders().Sum() == Groups, TimeSpan.FromSeconds(10)));
        _world.Nodes[2].Crash(isPowerLoss: false);
        _world.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal((0, Groups), (Leaders()[2], Leaders().Sum()));
        _world.Nodes[2].Start();
        _world.RunFor(TimeSpan.FromSeconds(60));
        Assert.Null(_world.Failure);
        if (spreads)
            Assert.Equal([3, 3, 4], Leaders().Order());
        else
            Assert.Equal(0, Leaders()[2]);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1L << 30, false)]
    public void The_leaders_of_large_groups_stay_while_a_node_is_away(long stateBytes, bool move)
    {
        _stateBytes = stateBytes;
        foreach (var member in _members.Members)
            _world.AddNode(member.Address, platform => _ = StartAsync(member, platform, spreads: true)).Start();
        _world.RunFor(TimeSpan.FromSeconds(10));
        for (var group = 0; group < Groups; group++)
        {
            for (var node = 1; node < 3; node++)
            {
                var replica = _replicas[node, group]!;
                _world.Nodes[node].Post(() => _ = replica.TransferAsync(new NodeId(1)));
            }
        }

        Assert.True(_world.RunUntil(() => Leaders()[0] == Groups, TimeSpan.FromSeconds(1)));
        _world.RunFor(TimeSpan.FromMilliseconds(200));

        _world.Nodes[2].Crash(isPowerLoss: false);
        _world.RunFor(TimeSpan.FromSeconds(20));

        Assert.Equal(move ? Groups / 2 : Groups, Leaders()[0]);
        _world.Nodes[2].Start();
        _world.RunFor(TimeSpan.FromSeconds(60));
        Assert.Equal([3, 3, 4], Leaders().Order());
    }

    [Fact]
    public void A_node_gets_no_group_in_which_its_priority_is_lower()
    {
        const int PreferredGroups = 2;
        _priorityOf = (node, group) => node == 3 && group < Groups - PreferredGroups ? 0 : RaftOptions.HighestPriority;
        foreach (var member in _members.Members)
            _world.AddNode(member.Address, platform => _ = StartAsync(member, platform, spreads: true)).Start();

        _world.RunFor(TimeSpan.FromSeconds(60));

        Assert.Null(_world.Failure);
        Assert.Equal([4, 4, PreferredGroups], Leaders());
    }

    /// <summary>Seed 30111754: every hand-over cost the group an election.</summary>
    [Fact]
    public void A_node_backs_off_from_a_successor_that_reaches_no_majority()
    {
        var members = new Configuration(Enumerable.Range(1, 5).Select(id =>
            new Member(new NodeId(id), $"n{id}", MemberRole.Voter)));
        var first = new List<Replica<bool>>();
        foreach (var member in members.Members)
            _world.AddNode(member.Address, platform => _ = StartTwoGroupsAsync(member, platform));
        _world.Network.Partition([1], [2, 3, 4]);
        foreach (var node in _world.Nodes)
            node.Start();

        _world.RunFor(TimeSpan.FromMinutes(2));

        // A hand-over to n2 and the return to n1 take a term each. Without a back-off, that happens every 3 s.
        Assert.Null(_world.Failure);
        Assert.InRange(first.Max(replica => replica.Raft.Term.Value), 5, 20);

        async Task StartTwoGroupsAsync(Member member, NodePlatform platform)
        {
            var isFirst = member.Id.Value == 1;
            var node = new RaftNode(
                new() { ClusterId = "groups", Id = member.Id, Address = member.Address, SpreadLeaders = isFirst },
                platform);
            var priority = member.Id.Value <= 2 ? RaftOptions.HighestPriority : 1;
            var options = new ReplicaOptions
            {
                Raft = new() { Id = member.Id, ElectionPriority = priority },
                FirstStart = Rigs.LabCluster.FoundsQuietly(members),
            };
            for (var group = 0; group < 2; group++)
            {
                var replica = await node.StartGroupAsync(new GroupId(group), options, new Nothing());
                if (isFirst)
                    first.Add(replica);
            }
        }
    }

    private int[] Leaders() =>
    [
        .. Enumerable.Range(0, 3).Select(node => Enumerable.Range(0, Groups).Count(
            group => _world.Nodes[node].IsRunning && _replicas[node, group] is { Raft.Role: Role.Leader })),
    ];

    private async Task StartAsync(Member member, NodePlatform platform, bool spreads)
    {
        var node = new RaftNode(
            new() { ClusterId = "groups", Id = member.Id, Address = member.Address, SpreadLeaders = spreads },
            platform);
        var start = _replicas[member.Id.Value - 1, 0] is null ? FirstStart.Founds(_members) : FirstStart.Refused;
        for (var group = 0; group < Groups; group++)
        {
            var raft = new RaftOptions { Id = member.Id, ElectionPriority = _priorityOf(member.Id.Value, group) };
            var options = new ReplicaOptions { Raft = raft, FirstStart = start };
            _replicas[member.Id.Value - 1, group] = null;
            _replicas[member.Id.Value - 1, group] =
                await node.StartGroupAsync(new GroupId(group), options, new Nothing { StateBytes = _stateBytes });
        }
    }

    private sealed class Nothing : IStateMachine<bool>
    {
        public long StateBytes { get; init; }

        public bool Apply(LogIndex index, ReadOnlyMemory<byte> command) => true;

        public bool Query(ReadOnlyMemory<byte> query) => true;

        public ISnapshotCut Cut() => SmallState.Cut(Array.Empty<byte>());

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => { });
    }
}
