using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>Simulated servers with their own options. The first leads, and runs a script that has a session.</summary>
internal sealed class SmallCluster
{
    private ClientId _client;
    private ulong _number;

    private SmallCluster()
    {
    }

    public SimWorld World { get; } = new(seed: 1);

    /// <summary>The servers by their ids, each with its options.</summary>
    public Dictionary<int, (KvServer Server, KvServerOptions Options)> Members { get; } = [];

    public KvServer Leader => Members[1].Server;

    public KvState State => Leader.StateMachine.State;

    /// <summary>Runs a script to its end.</summary>
    /// <param name="members">For each server, changes its options.</param>
    /// <param name="script">Runs on the leader's loop.</param>
    public static void Run(Func<KvServerOptions, KvServerOptions>[] members, Func<SmallCluster, Task> script)
    {
        var cluster = new SmallCluster();
        var founders = new Configuration(
            Enumerable.Range(1, members.Length).Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Voter)));
        foreach (var member in founders.Members)
            cluster.Start(members[member.Id.Value - 1](OptionsOf(member, founders)));
        cluster.World.RunFor(TimeSpan.FromSeconds(2));
        Task? running = null;
        cluster.Leader.Node.Loop.Post(_ => running = cluster.RunAsync(script), null);

        var hasEnded = cluster.World.RunUntil(() => running is { IsCompleted: true }, TimeSpan.FromMinutes(10));

        Assert.Null(cluster.World.Failure);
        Assert.True(hasEnded, "the script has not ended");
        running!.GetAwaiter().GetResult();
    }

    /// <summary>Gives a server a memory limit and a scratch file, as a real node has them.</summary>
    public static Func<KvServerOptions, KvServerOptions> WithMemory(long limitBytes, bool historyCounts = true)
    {
        var account = new MemoryAccount(limitBytes);
        var values = new ValueMemory(
            long.MaxValue, () => new SimScratchFile(new SimVolume(), new Decisions(1).Stream(Concern.Disk)))
        {
            Account = account,
        };
        return options => options with
        {
            Replica = options.Replica with
            {
                Raft = options.Replica.Raft with { MaxAppendBytes = 100_000, MaxInflightBytes = 200_000 },
                MaxLogBytes = account.ShareOf(MemoryUse.Log),
                TrailingBytes = account.ShareOf(MemoryUse.Log) / 8,
            },
            KeyValue = new() { Memory = account, ValueMemory = values, MaxHistoryBytes = historyCounts ? 0 : 1L << 30 },
        };
    }

    /// <summary>A transaction that puts so many keys.</summary>
    public static KvRequest Puts(string prefix, int keys, int valueBytes) => KvRequest.Transact(new(
        [], [.. Enumerable.Range(0, keys).Select(key => KvRequest.Put($"{prefix}{key}", new byte[valueBytes]))], []));

    /// <summary>Executes a request, and retries while the leader is busy.</summary>
    public async Task<KvResult> ExecuteAsync(KvRequest request, ulong firstUnacknowledged = 0)
    {
        var number = new RequestId(++_number);
        var first = firstUnacknowledged > 0 ? new RequestId(firstUnacknowledged) : number;
        while (true)
        {
            var reply = await Leader.ExecuteAsync(new KvCommand(request, _client, number, first));
            if (reply.Status != KvStatus.Busy)
                return reply.Result;
            await IdleAsync(0.01);
        }
    }

    /// <summary>Makes each operation of a server's disk take about so long.</summary>
    public void SlowDisk(int id, double seconds) =>
        ((SimStorage)World.Nodes[id - 1].Storage).Volume.Faults.MeanLatency = TimeSpan.FromSeconds(seconds);

    public Task IdleAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Leader.Node.Time);

    private static KvServerOptions OptionsOf(Member member, Configuration founders) => new()
    {
        ClusterId = "sim",
        Address = member.Address,
        Replica = new()
        {
            Raft = new() { Id = member.Id, ElectionPriority = member.Id.Value == 1 ? RaftOptions.HighestPriority : 0 },
            FirstStart = FirstStart.Founds(founders),
        },
    };

    private void Start(KvServerOptions options) => World.AddNode(options.Address, async platform =>
    {
        var server = await KvServer.StartAsync(options, platform);
        Members[options.Replica.Raft.Id.Value] = (server, options);
    }).Start();

    private async Task RunAsync(Func<SmallCluster, Task> script)
    {
        _client = (await Leader.ExecuteAsync(KvCommands.Open(1))).Result.Session!.Client;
        await script(this);
    }
}
