using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Rigs;

/// <summary>A session at the leader of a <see cref="LabCluster"/>. It shows refusals as results.</summary>
internal sealed class LabSession(LabCluster cluster)
{
    private ClientId _client;
    private ulong _number;

    public LabCluster Cluster => cluster;

    public KvServer Leader { get; } = cluster.Leader;

    public KvState State => Leader.StateMachine.State;

    /// <summary>Runs a script to its end.</summary>
    /// <param name="members">For each server, changes its options. The first one leads.</param>
    /// <param name="script">Runs on the leader's loop.</param>
    public static void Run(Func<KvServerOptions, KvServerOptions>[] members, Func<LabSession, Task> script) =>
        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, members.Length)
            {
                HasOwnHosts = true,
                Configure = options => members[options.Replica.Raft.Id.Value - 1](PreferFirst(options)),
            };
            await cluster.StartAsync();
            var session = new LabSession(cluster);
            await await LabCluster.OnAsync(session.Leader, () => Task.FromResult(session.RunAsync(script)));
        });

    /// <summary>Gives a server a memory limit and a scratch file, as a real node has them.</summary>
    public static Func<KvServerOptions, KvServerOptions> WithMemory(long limitBytes, bool historyCounts = true)
    {
        var account = new MemoryAccount(limitBytes);
        var (volume, decisions) = (new SimVolume(), new Decisions(1).Stream(Concern.Disk));
        var thread = new SimValuesThread(new Scheduler(new Trace()), loop: null, volume, decisions);
        var values = new ValueMemory(long.MaxValue, () => new SimScratchFile(volume, decisions, thread))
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
        cluster.HostOf(cluster.Servers[id - 1]).DiskFaults.MeanLatency = TimeSpan.FromSeconds(seconds);

    public Task IdleAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Leader.Node.Time);

    private static KvServerOptions PreferFirst(KvServerOptions options)
    {
        var raft = options.Replica.Raft;
        var priority = raft.Id.Value == 1 ? RaftOptions.HighestPriority : 0;
        return options with { Replica = options.Replica with { Raft = raft with { ElectionPriority = priority } } };
    }

    private async Task RunAsync(Func<LabSession, Task> script)
    {
        _client = (await Leader.ExecuteAsync(LabCluster.Command(KvRequest.OpenSession))).Result.Session!.Client;
        await script(this);
    }
}
