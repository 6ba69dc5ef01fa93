using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>Callers that dispose the replica while it answers them, or that use another thread.</summary>
public sealed class CallerTests
{
    private readonly SimWorld _world = new(1);
    private readonly Member _self = new(new NodeId(1), "n1", MemberRole.Voter);
    private readonly CountingMachine _machine = new();
    private readonly TurnCounter _turns = new();
    private Replica<int>? _server;

    [Fact]
    public void A_disposed_server_applies_nothing()
    {
        var node = Start();
        var appliedAtTheEnd = 0;
        node.Post(async () =>
        {
            var first = _server!.ProposeAsync(new byte[1]);
            var others = Enumerable.Range(0, 4).Select(_ => _server.ProposeAsync(new byte[1])).ToArray();
            await first;
            _server.Dispose();
            appliedAtTheEnd = _machine.Applied;
            Assert.All(others, other => Assert.Equal(ProposalStatus.Unknown, other.Result.Status));
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(_world.Failure);
        Assert.Equal(1, appliedAtTheEnd);
        Assert.Equal(1, _machine.Applied);
    }

    [Fact]
    public void A_disposed_server_sends_nothing()
    {
        var accepted = 0;
        var peer = _world.AddNode("n2", platform => platform.Network.Listen("n2", _ => accepted++));
        peer.Start();
        var node = Start();
        var learner = new MemberChange(MemberChangeKind.AddLearner, new NodeId(2), "n2");
        node.Post(async () =>
        {
            // The leader sends the learner's first entries at the end of the turn in which the transfer fails.
            _ = _server!.ChangeMembershipAsync([learner]);
            Assert.Equal(TransferStatus.NoVoter, await _server.TransferAsync());
            _server.Dispose();
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(_world.Failure);
        Assert.Equal(0, accepted);
    }

    [Fact]
    public void A_call_from_another_thread_throws()
    {
        var node = Start();
        Assert.Throws<InvalidOperationException>(() => { _ = _server!.ProposeAsync(new byte[1]); });
        node.Post(_server!.Dispose);
        _world.RunFor(TimeSpan.FromSeconds(1));
        Assert.True(_server.ProposeAsync(new byte[1]).IsCompletedSuccessfully);
    }

    [Fact]
    public void Callers_may_dispose_the_replica_when_it_loses_its_leadership()
    {
        var pending = new PendingProposals<int>(() => 0);
        var ends = new List<ProposalStatus>();
        for (var index = 1; index <= 3; index++)
        {
            var number = pending.Register(out var outcome);
            pending.Decide(
                new ProposalResult(number, ProposalStatus.Appended, new LogIndex(index), new Term(1)), NodeId.None);
            Stop(outcome);
        }

        pending.Deposed();

        Assert.Equal([ProposalStatus.Unknown, ProposalStatus.Unknown, ProposalStatus.Unknown], ends);
        Assert.Equal(0, pending.Count);

        async void Stop(Task<ProposalOutcome<int>> outcome)
        {
            ends.Add((await outcome).Status);
            pending.Stop();
        }
    }

    /// <summary>
    /// Seed 6119 of a sweep: the turn ended early without an error, so the checks missed its changes to the log.
    /// </summary>
    [Fact]
    public void A_turn_completes_even_if_a_caller_disposes_the_replica()
    {
        var node = Start();
        var before = 0;
        node.Post(async () =>
        {
            before = _turns.Ended;
            var first = _server!.TransferAsync(new NodeId(8));
            var second = _server.TransferAsync(new NodeId(9));
            await first;
            _server.Dispose();
            Assert.Equal(TransferStatus.NotLeader, await second);
        });
        _world.RunFor(TimeSpan.FromSeconds(1));

        Assert.Null(_world.Failure);
        Assert.Equal(before + 1, _turns.Ended);
    }

    private SimNode Start()
    {
        var disk = new SimStorage(_world.Scheduler, _world.Decisions.Stream(Concern.Disk));
        var node = _world.AddNode(_self.Address, platform => _ = StartAsync(platform), disk);
        node.Start();
        Assert.True(_world.RunUntil(
            () => _server is { Raft.Role: Role.Leader }, TimeSpan.FromSeconds(5)));
        return node;
    }

    private async Task StartAsync(NodePlatform platform) =>
        _server = await LabCluster.StartAsync(LabCluster.OptionsOf(_self), platform, _machine, _turns);

    private sealed class TurnCounter : ReplicaObserver
    {
        public int Ended { get; private set; }

        public override void TurnEnded() => Ended++;
    }

    private sealed class CountingMachine : IStateMachine<int>
    {
        public int Applied { get; private set; }

        public int Apply(LogIndex index, ReadOnlyMemory<byte> command) => ++Applied;

        public int Query(ReadOnlyMemory<byte> query) => Applied;

        public ISnapshotCut Cut() => SmallState.Cut(new byte[1]);

        public ISnapshotRestore BeginRestore() => SmallState.Restore(_ => { });
    }
}
