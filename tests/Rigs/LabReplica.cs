using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>Replica n1 without a node. The test plays its peers, and this class its state machine.</summary>
internal sealed class LabReplica(Rig rig) : IStateMachine<int>
{
    public static readonly NodeId Self = new(1);

    private long _messages;

    public SimVolume Volume { get; } = new();

    public SimDisk Disk => field ??= rig.NewDisk(Volume);

    public Replica<int> Replica { get; private set; } = null!;

    public Raft Raft => Replica.Raft;

    /// <summary>What the replica has sent since the test cleared this list.</summary>
    public List<Message> Sent { get; } = [];

    /// <summary>No file opens before this task, so it holds up snapshots and not the log.</summary>
    public Task Opening { get; set; } = Task.CompletedTask;

    /// <summary>Runs a test with a started replica of three.</summary>
    public static void Run(Func<Rig, LabReplica, Task> test) =>
        Rig.Run(async rig =>
        {
            var lab = new LabReplica(rig);
            await lab.StartAsync(members: 3);
            await test(rig, lab);
        });

    public async Task StartAsync(
        int members, Func<ReplicaOptions, ReplicaOptions>? configure = null, Func<IDisk, IDisk>? wrap = null)
    {
        var options = new LabCluster(rig, members).OptionsOf(Self.Value).Replica;
        var disk = new Subdirectory(Disk, Subdirectory.Root, () => Opening);
        var storage = new StorageOptions { SegmentBytes = 32 * 1024 };
        var stored = await Persister.OpenAsync(wrap?.Invoke(disk) ?? disk, storage, new("c", Self), options.FirstStart);
        Replica = await ReplicaStart.RunAsync(
            $"{Self}", configure?.Invoke(options) ?? options, stored, rig.Platform, LoopMachineOf(this),
            new TurnMemory(), new ReplicaPeers((in Message message) => Sent.Add(message), _ => true));

        static LoopMachine<T> LoopMachineOf<T>(IStateMachine<T> machine) => new(machine);
    }

    /// <summary>Makes a life for this replica. Only the test shows it messages and entries.</summary>
    public ClusterIncarnation NewIncarnation(IDisk disk, IncarnationFile stored = default) => new(
        stored, new NodeIdentity([Replica], RaftNode.NamesNoCluster), Raft, Replica,
        rig.Platform with { Disk = disk }, hasShards: false);

    /// <summary>Lets n2 grant all votes.</summary>
    public async Task LeadAsync()
    {
        await FollowAsync(new NodeId(2), Raft.Term.Next);
        await ReceiveAsync(new Message(new NodeId(2), Self, Raft.Term, ++_messages, default(TimeoutNow)));
        var request = Sent.Last(message => message.To.Value == 2);
        await ReceiveAsync(new Message(request.To, Self, Raft.Term, request.Number, new VoteReply(true)));
        Assert.Equal(Role.Leader, Raft.Role);
    }

    /// <summary>Lets a leader append commands, and commit all earlier ones.</summary>
    public Task FollowAsync(NodeId leader, Term term, params byte[][] commands)
    {
        var last = Raft.LastIndex;
        var entries = commands.Select((data, place) => new LogEntry(last.Next + place, term, EntryKind.Command, data));
        var append = new AppendEntries(last, Raft.Log.LastTerm, last, entries.ToArray(), ++_messages);
        return ReceiveAsync(new Message(leader, Self, term, _messages, append));
    }

    /// <summary>Lets a follower accept the last message that it has got.</summary>
    public Task AcknowledgeAsync(int follower)
    {
        var asked = Sent.Last(message => message.To.Value == follower);
        var append = asked.AppendEntries;
        var reply = new AppendReply(true, append.PrevIndex + append.Entries.Length, default, append.Round);
        return ReceiveAsync(new Message(asked.To, Self, asked.Term, asked.Number, reply));
    }

    public Task ReceiveAsync(Message message)
    {
        Replica.Receive(message);
        return rig.SleepAsync(Rig.Ms(5));
    }

    public int Apply(LogIndex index, ReadOnlyMemory<byte> command) => command.Length;

    public int Query(ReadOnlyMemory<byte> query) => query.Length;

    public ISnapshotCut Cut() => new PlainSnapshot(1);

    public ISnapshotRestore BeginRestore() => new PlainSnapshot();
}
