using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.Scenarios.Server;

/// <summary>Commands that a server cannot read, from a newer release or from a stranger.</summary>
public sealed class NewerCommandTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);
    private static readonly byte[] _known = KvCommandCodec.Encode(Open(1, timeMs: 5));
    private static readonly byte[] _newer = [200, .. _known.Skip(1)];

    private static readonly string _problem =
        "Unreadable command: it has format version 200, and this program reads versions 3 to 8. "
        + "Start the newer release that wrote it.";

    private readonly SimWorld _world = new(1);
    private readonly Member[] _members;
    private readonly Replica<KvResult>?[] _servers = new Replica<KvResult>?[3];
    private readonly KvStateMachine[] _stores = new KvStateMachine[3];
    private readonly Exception?[] _failures = new Exception?[3];

    /// <summary>Whether each server runs the newer release.</summary>
    private readonly bool[] _isNewer = new bool[3];

    public NewerCommandTests()
    {
        _members = [.. Enumerable.Range(1, 3).Select(id => new Member(new(id), $"n{id}", MemberRole.Voter))];
    }

    [Fact]
    public void A_server_stops_at_the_first_entry_of_a_newer_release()
    {
        _isNewer[0] = true;
        Start(1);
        Propose(_newer);
        Propose(_known);

        _isNewer[0] = false;
        _world.Nodes[0].Crash(isPowerLoss: true);
        _world.Nodes[0].Start();
        Until(() => _failures[0] is not null);

        Assert.Contains(_problem.TrimEnd('.'), _failures[0]!.Message, StringComparison.Ordinal);
        Assert.Equal((0, 0L), (_stores[0].SessionCount, _stores[0].TimeMs));
    }

    [Fact]
    public void An_old_server_waits_for_its_upgrade_and_then_catches_up()
    {
        _isNewer[0] = _isNewer[1] = true;
        Start(3);
        for (var command = 0; command < 5; command++)
            Propose(_newer);

        var end = _servers[Leader()]!.Raft.CommitIndex;
        _world.RunFor(_patience);
        Assert.All(_failures, Assert.Null);
        Assert.True(_servers[2]!.Raft.LastIndex < end);
        Assert.NotEqual(NodeId.None, _servers[2]!.Raft.Leader);

        _isNewer[2] = true;
        _world.Nodes[2].Crash(isPowerLoss: true);
        _world.Nodes[2].Start();
        Until(() => _servers[2]!.Applied >= end);
        Assert.All(_failures, Assert.Null);
    }

    [Theory]
    [InlineData(99)]
    [InlineData(2)]
    public void A_forged_entry_does_not_stop_a_server_even_after_a_restart(int sender)
    {
        Start(3);
        var raft = _servers[Leader()]!.Raft;
        var position = (raft.LastIndex, raft.Log.LastTerm);
        for (var victim = 0; victim < 3; victim++)
        {
            var receiver = _servers[victim]!;
            if (_members[victim].Id.Value == sender)
                continue;
            LogEntry[] entries = [new(position.LastIndex.Next, raft.Term.Next, EntryKind.Command, new byte[] { 0xff })];
            var append = new AppendEntries(position.LastIndex, position.LastTerm, new(1000), entries);
            var forged = new Message(new(sender), _members[victim].Id, raft.Term.Next, 1, append);
            _world.Nodes[victim].Post(() => receiver.Receive(forged));
        }

        _world.RunFor(_patience);
        foreach (var node in _world.Nodes)
        {
            node.Crash(isPowerLoss: true);
            node.Start();
        }

        _world.RunFor(_patience);
        Propose(_known);
        Assert.All(_failures, Assert.Null);
    }

    [Fact]
    public void An_entry_that_is_too_long_for_a_message_is_not_stored()
    {
        Start(3);
        _world.RunFor(TimeSpan.FromSeconds(1));
        var leader = _servers[Leader()]!.Raft;
        var follower = Array.FindIndex(_servers, server => server!.Raft.Role != Role.Leader);
        var raft = _servers[follower]!.Raft;
        var last = raft.LastIndex;
        var put = KvCommandCodec.Encode(Of(KvRequest.Put("k", new byte[17 << 20])));
        var append = new AppendEntries(
            last, raft.Log.LastTerm, default, new LogEntry[] { new(last.Next, leader.Term, EntryKind.Command, put) });
        var forged = new Message(leader.Id, raft.Id, leader.Term, 1, append);

        _world.Nodes[follower].Post(() => _servers[follower]!.Receive(forged));
        _world.RunFor(TimeSpan.FromMilliseconds(1));

        Assert.Equal(last, raft.LastIndex);
    }

    [Fact]
    public void An_unreadable_command_is_not_proposed()
    {
        Start(1);
        var refusal = Assert.Throws<ArgumentException>(() => { _ = _servers[0]!.ProposeAsync(_newer); });
        Assert.Equal(_problem, refusal.Message);
    }

    private void Start(int count)
    {
        var founders = new Configuration(_members[..count]);
        for (var i = 0; i < count; i++)
        {
            var index = i;
            _world.AddNode(
                _members[i].Address, platform => _ = StartAsync(index, founders, platform),
                new SimStorage(_world.Scheduler, _world.Decisions.Stream(Concern.Disk, i + 1))).Start();
        }

        Until(() => Leader() >= 0);
    }

    private async Task StartAsync(int index, Configuration founders, NodePlatform platform)
    {
        var options = new ReplicaOptions
        {
            FirstStart = FirstStart.Founds(founders),
            // The old release, on the third server, should not lead.
            Raft = new RaftOptions
            {
                Id = _members[index].Id,
                ElectionPriority = RaftOptions.HighestPriority - (index == 2 ? 1 : 0),
            },
        };
        _stores[index] = new KvStateMachine(new KvOptions());
        IStateMachine<KvResult> machine = _isNewer[index] ? new NewerRelease(_stores[index]) : _stores[index];
        var server = await LabCluster.StartAsync(
            LabCluster.OptionsOf(_members[index]) with { Replica = options }, platform, machine);
        server.Failed += fault => _failures[index] = fault;
        _servers[index] = server;
    }

    private int Leader() => Array.FindIndex(
        _servers, server => server is { IsStopped: false, Raft: { Role: Role.Leader } raft }
            && raft.Log.TermAt(raft.CommitIndex) == raft.Term);

    private void Propose(byte[] command)
    {
        Task<ProposalOutcome<KvResult>>? proposal = null;
        Until(() => Leader() >= 0);
        var leader = Leader();
        _world.Nodes[leader].Post(() => proposal = _servers[leader]!.ProposeAsync(command));
        Until(() => proposal is { IsCompleted: true });
        Assert.Equal(ProposalStatus.Applied, proposal!.Result.Status);
    }

    private void Until(Func<bool> holds) => Assert.True(_world.RunUntil(holds, _patience), $"{_world.Failure}");

    /// <summary>A release that also reads version 200.</summary>
    private sealed class NewerRelease(KvStateMachine store) : IStateMachine<KvResult>
    {
        public KvResult Apply(LogIndex index, ReadOnlyMemory<byte> command) =>
            command.Span[0] == 200 ? new KvResult(KvStatus.Ok) : store.Apply(index, command);

        public KvResult Query(ReadOnlyMemory<byte> query) => store.Query(query);

        public ISnapshotCut Cut() => store.Cut();

        public ISnapshotRestore BeginRestore() => store.BeginRestore();
    }
}
