using System.Buffers;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Scenarios.Labs;
using RaftKv.Scenarios.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Samples;

namespace RaftKv.Scenarios.StateMachines;

/// <summary>Servers that replicate a <see cref="LockTable"/>, with snapshots every few commands.</summary>
internal sealed class LockTableLab : Lab
{
    private readonly Member[] _members;
    private readonly (Replica<LockResult>? Server, LockTable Table, int Generation)[] _servers;

    private LockTableLab(ulong seed, int servers)
        : base(seed, servers)
    {
        _members =
        [
            .. Enumerable.Range(1, servers).Select(id => new Member(new NodeId(id), $"n{id}", MemberRole.Voter)),
        ];
        _servers = new (Replica<LockResult>?, LockTable, int)[servers];
        Checks = new ClusterChecks(servers);
        Hosts = [.. _members.Select(AddHost)];
        foreach (var host in Hosts)
            host.Start();
    }

    public override IReadOnlyList<SimNode> Hosts { get; }

    public override ClusterChecks Checks { get; }

    public static void Run(int servers, Action<LockTableLab> scenario, [CallerMemberName] string test = "") =>
        Run(test, seed => new LockTableLab(seed, servers), scenario);

    public override Raft? RaftOf(int server) => ServerOf(server)?.Raft;

    public override LogIndex AppliedBy(int server) => ServerOf(server)?.Applied ?? LogIndex.Zero;

    public override ulong StateOf(int server) => ServerOf(server) is null ? 0 : Hash(_servers[server].Table);

    /// <summary>The running server; null while it is down or recovers.</summary>
    public Replica<LockResult>? ServerOf(int server) =>
        Hosts[server].IsRunning && _servers[server].Generation == Hosts[server].Generation
            && _servers[server].Server is { IsStopped: false } running ? running : null;

    /// <summary>Runs an action on the loop of one server, and waits for its end or a time-out.</summary>
    public T? Ask<T>(int server, Func<Replica<LockResult>, Task<T>> ask)
        where T : struct
    {
        if (ServerOf(server) is not { } target)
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

    private SimNode AddHost(Member member)
    {
        var index = member.Id.Value - 1;
        var disk = new SimStorage(World.Scheduler, World.Decisions.Stream(Concern.Disk, index));
        return World.AddNode(member.Address, platform => _ = BootAsync(index, platform), disk);
    }

    private async Task BootAsync(int index, NodePlatform platform)
    {
        try
        {
            var table = new LockTable();
            var observer = new ReplicaChecks(Checks, World.Scheduler, () => Hash(table));
            var options = LabCluster.OptionsOf(_members[index]) with
            {
                Replica = Options(index),
                Storage = new() { SegmentBytes = 4096 },
            };
            var server = await LabCluster.StartAsync(options, platform, table, observer);
            if (platform.Loop.IsStopped)
                return;
            server.Failed += failure => World.Scheduler.Fail((SimLoop)platform.Loop, failure);
            observer.Started(server.Raft);
            _servers[index] = (server, table, Hosts[index].Generation);
        }
        catch (Exception failure)
        {
            World.Scheduler.Fail((SimLoop)platform.Loop, failure);
        }
    }

    private ReplicaOptions Options(int index) => new()
    {
        FirstStart = FirstStart.Founds(new Configuration(_members)),
        Raft = new RaftOptions
        {
            Id = _members[index].Id,
            ElectionTimeout = ElectionTimeout,
            HeartbeatInterval = HeartbeatInterval,
        },
        SnapshotEveryEntries = 8,
        TrailingEntries = 2,
    };
}
