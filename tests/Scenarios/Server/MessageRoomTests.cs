using System.Text;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.World;
using Samples;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>
/// The log must not contain an entry that is larger than a message, because no leader could ever send it.
/// </summary>
public sealed class MessageRoomTests
{
    private static readonly Member[] _members =
        [.. Enumerable.Range(1, 3).Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Voter))];

    private readonly SimWorld _world = new(1);
    private readonly List<Replica<LockResult>> _servers = [];

    [Fact]
    public void The_largest_command_that_fits_in_a_message_is_replicated()
    {
        var rpc = new RpcOptions { MaxBodyBytes = 256 * 1024 };
        foreach (var member in _members)
            Start(member, rpc, new RaftOptions { Id = member.Id, MaxAppendBytes = 128 * 1024 });
        Assert.True(_world.RunUntil(() => Leader is not null, TimeSpan.FromSeconds(5)));

        var largest = ProposalStatus.Unknown;
        _world.Nodes[Leader!.Raft.Id.Value - 1].Post(async () =>
        {
            Assert.Throws<ArgumentException>(() => { _ = Leader.ProposeAsync(Take(rpc.MaxPayloadBytes + 1)); });
            largest = (await Leader.ProposeAsync(Take(rpc.MaxPayloadBytes))).Status;
        });
        _world.RunFor(TimeSpan.FromSeconds(2));

        Assert.Null(_world.Failure);
        Assert.Equal(ProposalStatus.Applied, largest);
        Assert.All(_servers, server => Assert.Equal(Leader.Raft.CommitIndex, server.Applied));
    }

    [Theory]
    [InlineData(100 * 1024, 64 * 1024, "MaxAppendBytes")]
    [InlineData(16 * 1024, 100 * 1024, "SnapshotChunkBytes")]
    public async Task Options_that_allow_oversized_messages_are_refused(int append, int chunk, string named)
    {
        using var world = new RpcWorld();
        var raft = new RaftOptions { Id = new NodeId(1), MaxAppendBytes = append };
        var options = LabCluster.OptionsOf(_members[0]) with
        {
            Replica = new() { Raft = raft },
            Storage = new() { SnapshotChunkBytes = chunk },
            Rpc = new() { MaxBodyBytes = 128 * 1024 },
        };
        var problem = await Assert.ThrowsAsync<ArgumentException>(
            () => LabCluster.StartAsync(options, world.Platform, new LockTable()));
        Assert.Contains(named, problem.Message, StringComparison.Ordinal);
    }

    private Replica<LockResult>? Leader =>
        _servers.Find(server => server.Raft is { Role: Role.Leader } raft && raft.CommitIndex.Value > 1);

    private static byte[] Take(int bytes) => Encoding.ASCII.GetBytes("take lock ".PadRight(bytes, 'o'));

    private void Start(Member member, RpcOptions rpc, RaftOptions raft)
    {
        var decisions = _world.Decisions.Stream(Concern.Disk, member.Id.Value);
        var disk = new SimStorage(_world.Scheduler, decisions);
        _world.AddNode(member.Address, platform => _ = StartAsync(platform), disk).Start();

        async Task StartAsync(NodePlatform platform)
        {
            var options = LabCluster.OptionsOf(member, new Configuration(_members));
            options = options with { Replica = options.Replica with { Raft = raft }, Rpc = rpc };
            var server = await LabCluster.StartAsync(options, platform, new LockTable());
            server.Failed += fault => _world.Scheduler.Fail(null, fault);
            _servers.Add(server);
        }
    }
}
