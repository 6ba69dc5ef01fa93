using System.Buffers;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Samples;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>Servers that replicate a <see cref="LockTable"/>, with snapshots every few commands.</summary>
internal sealed class LockTableLab : GroupLab<LockResult>
{
    private readonly LabHost<LockTable, LockResult>[] _servers;

    private LockTableLab(ulong seed, int servers)
        : base(seed, servers)
    {
        Checks = new ClusterChecks(servers);
        _servers = [.. Voters().Select(AddServer)];
        Hosts = [.. _servers.Select(server => server.Host)];
        StartAll();
    }

    public override IReadOnlyList<SimNode> Hosts { get; }

    public override ClusterChecks Checks { get; }

    public static void Run(int servers, Action<LockTableLab> scenario, [CallerMemberName] string test = "") =>
        Run(test, seed => new LockTableLab(seed, servers), scenario);

    public override Replica<LockResult>? ReplicaOf(int server) => _servers[server].Replica;

    public override ulong StateOf(int server) => _servers[server].Machine is { } table ? Hash(table) : 0;

    /// <summary>Runs an action on the loop of one server, and waits for its end or a time-out.</summary>
    public T? Ask<T>(int server, Func<Replica<LockResult>, Task<T>> ask)
        where T : struct
    {
        if (ReplicaOf(server) is not { } target)
            return null;
        Task<T>? answer = null;
        Hosts[server].Post(() => answer = ask(target));
        IsWithin(4 * ElectionTimeout, () => answer is { IsCompleted: true });
        return answer is { IsCompletedSuccessfully: true } ? answer.Result : null;
    }

    /// <summary>Proposes a command to the leader, and retries until one attempt was certainly applied.</summary>
    /// <param name="command">The command.</param>
    /// <param name="attempts">The number of attempts that may have been applied.</param>
    public LockResult Do(string command, out int attempts)
    {
        attempts = 0;
        for (var end = World.Now + TimeSpan.FromSeconds(60); World.Now < end; Sleep(50))
        {
            foreach (var server in Connected().Where(Leads).ToArray())
            {
                var outcome = Ask(server, leader => leader.ProposeAsync(Encoding.UTF8.GetBytes(command)));
                attempts += outcome?.Status
                    is ProposalStatus.NotLeader or ProposalStatus.Busy or ProposalStatus.NotApplied ? 0 : 1;
                if (outcome is { Status: ProposalStatus.Applied } applied)
                    return applied.Result;
            }
        }

        Fail($"'{command}' was not applied within 60 s");
        return default;
    }

    protected override void WriteAndReadBack() => Do("add 0", out _);

    private static ulong Hash(LockTable table)
    {
        using var cut = table.Cut();
        var bytes = new ArrayBufferWriter<byte>();
        while (cut.WriteNext(bytes))
        {
        }

        return XxHash3.HashToUInt64(bytes.WrittenSpan);
    }

    private LabHost<LockTable, LockResult> AddServer(Member member) =>
        new(World, OptionsOf(member), table => new ReplicaChecks(Checks, World.Scheduler, () => Hash(table)));

    private KvServerOptions OptionsOf(Member member) => LabCluster.OptionsOf(member) with
    {
        Storage = new() { SegmentBytes = 4096 },
        Replica = new()
        {
            FirstStart = FirstStart.Founds(new Configuration(Voters())),
            Raft = new() { Id = member.Id, ElectionTimeout = ElectionTimeout, HeartbeatInterval = HeartbeatInterval },
            SnapshotEveryEntries = 8,
            TrailingEntries = 2,
        },
    };
}
