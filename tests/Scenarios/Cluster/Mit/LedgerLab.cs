using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>
/// A lab of servers that replicate a <see cref="Ledger"/>. Commands go straight to a server's replica, like Start
/// in the labs.
/// </summary>
/// <remarks>
/// Unlike in the labs, each leader begins with an entry of its own (paper §8). So tests compare indexes with each
/// other, not with 1, 2, 3.
/// </remarks>
internal sealed class LedgerLab : GroupLab<long>
{
    private readonly LabHost<Ledger, long>[] _servers;
    private readonly List<RequestCounts> _requests = [];
    private readonly Dictionary<int, Exception> _faults = [];
    private long _lastAmount;

    private LedgerLab(ulong seed, int servers, LedgerOptions options)
        : base(seed, servers, new NetworkOptions { Mode = DeliveryMode.Adversarial, Conditions = options.Links })
    {
        Checks = new ClusterChecks(servers);
        _servers = [.. Voters().Select(member => AddServer(member, options))];
        Hosts = [.. _servers.Select(server => server.Host)];
        StartAll();
    }

    public override IReadOnlyList<SimNode> Hosts { get; }

    public override ClusterChecks Checks { get; }

    /// <summary>The applied amounts by index. The checks make sure that all servers have the same.</summary>
    public Dictionary<LogIndex, long> Applied { get; } = [];

    /// <summary>The number of requests sent by all servers.</summary>
    public int Requests => _requests.Sum(server => server.Total);

    /// <summary>The number of snapshot pieces sent.</summary>
    public int Installs => _requests.Sum(server => server[MessageKind.InstallSnapshot]);

    /// <summary>The number of bytes that reached servers.</summary>
    public long Bytes => World.Network.ByteCount;

    /// <summary>
    /// The size of the longest log in bytes, with 24 bytes for each entry in addition to its command.
    /// </summary>
    public int LongestLog => Running().Max(server =>
    {
        var log = RaftOf(server)!.Log;
        var bytes = 0;
        for (var index = log.FirstIndex; index <= log.LastIndex; index = index.Next)
            bytes += 24 + log[index].Data.Length;
        return bytes;
    });

    /// <summary>Runs a scenario over all seeds.</summary>
    /// <param name="servers">The number of servers.</param>
    /// <param name="scenario">The scenario.</param>
    /// <param name="options">The options of the servers.</param>
    /// <param name="test">The name of the test.</param>
    public static void Run(
        int servers, Action<LedgerLab> scenario, LedgerOptions? options = null,
        [CallerMemberName] string test = "") =>
        Run(test, seed => new LedgerLab(seed, servers, options ?? new LedgerOptions()), scenario);

    /// <summary>Runs a scenario with one seed.</summary>
    public static void RunOnce(ulong seed, int servers, LedgerOptions options, Action<LedgerLab> scenario) =>
        RunOnce(new LedgerLab(seed, servers, options), scenario);

    /// <summary>Allows a fault of this server from now on; see <see cref="FaultOf"/>.</summary>
    public void ExpectFaultOf(int server) => _servers[server].Faulted = fault => _faults[server] = fault;

    /// <summary>
    /// The expected fault that has stopped the server or kept it from starting; null if there was none.
    /// </summary>
    public Exception? FaultOf(int server) => _faults.GetValueOrDefault(server);

    /// <summary>Starts a server again after an expected fault. From now on, faults are not allowed.</summary>
    public void Repair(int server)
    {
        _servers[server].Faulted = null;
        _faults.Remove(server);
        Restart(server);
    }

    public override Replica<long>? ReplicaOf(int server) => _servers[server].Replica;

    public override ulong StateOf(int server) => _servers[server].Machine?.Hash ?? 0;

    public long BalanceOf(int server) => _servers[server].Machine!.Balance;

    /// <summary>All amounts that a server has applied, in order.</summary>
    public IReadOnlyList<long> AmountsOf(int server) => _servers[server].Machine!.Amounts;

    /// <summary>Servers that run and have recovered.</summary>
    public IEnumerable<int> Running() => Enumerable.Range(0, Servers).Where(server => ReplicaOf(server) is not null);

    /// <summary>Gives a command to a server. The result is known at the end of the server's turn.</summary>
    public Proposal Offer(int server, long amount, int bytes = sizeof(long))
    {
        var proposal = new Proposal();
        if (ReplicaOf(server) is not { } target)
        {
            proposal.IsDecided = true;
            return proposal;
        }

        var command = new ReadOnlyMemory<byte>(Ledger.Command(amount, bytes));
        Hosts[server].Post(() =>
        {
            proposal.Outcome = target.ProposeAsync(command);
            // The proposal has posted the turn, so this runs right after the turn.
            Hosts[server].Post(() => proposal.Decide(target.Raft, command));
        });
        return proposal;
    }

    /// <summary>Gives a command to a server, like Start in the labs. No time passes.</summary>
    /// <returns>The index of the entry; null if the server does not lead.</returns>
    public LogIndex? Start(int server, long amount, int bytes = sizeof(long))
    {
        var proposal = Offer(server, amount, bytes);
        IsWithin(TimeSpan.Zero, () => proposal.IsDecided);
        return proposal.Index;
    }

    /// <summary>Stops a server gracefully. Its process still answers waiting callers.</summary>
    public void ShutDown(int server)
    {
        if (ReplicaOf(server) is { } running)
            Hosts[server].Post(running.Dispose);
    }

    /// <summary>The number of running servers that have applied an index.</summary>
    public int Committed(LogIndex index) => Running().Count(server => AppliedBy(server) >= index);

    /// <summary>
    /// Commits a command. It offers the command to the connected servers until one accepts it, and waits 2 s until
    /// enough servers have applied it. The time limit is 10 s.
    /// </summary>
    /// <param name="amount">The command.</param>
    /// <param name="expected">The number of servers that must apply it.</param>
    /// <param name="retry">Whether to offer it again if another command was applied at its index.</param>
    /// <param name="bytes">Its size.</param>
    public LogIndex One(long amount, int expected, bool retry, int bytes = sizeof(long)) =>
        Agree([amount], expected, retry, bytes)[0];

    /// <summary>Commits several commands at once.</summary>
    public LogIndex[] Agree(long[] amounts, int expected, bool retry, int bytes = sizeof(long))
    {
        var places = new LogIndex?[amounts.Length];
        for (var end = World.Now + TimeSpan.FromSeconds(10); World.Now < end;)
        {
            for (var i = 0; i < amounts.Length; i++)
                places[i] = IsAgreed(i) ? places[i] : Accept(amounts[i], bytes);
            if (places.All(place => place is null))
            {
                Sleep(50);
                continue;
            }

            var isAgreed = false;
            for (var waited = 0; waited < 2000 && !isAgreed; waited += 20)
            {
                Sleep(waited == 0 ? 0 : 20);
                isAgreed = Enumerable.Range(0, amounts.Length).All(IsAgreed);
            }

            if (isAgreed)
                return [.. places.Select(place => place!.Value)];
            if (!retry)
                Fail($"commands at {string.Join(' ', places)} were not applied by {expected} servers");
        }

        Fail($"no agreement on {string.Join(' ', amounts)} within 10 s");
        return [];

        bool IsAgreed(int i) =>
            places[i] is { } place && Committed(place) >= expected && Applied.GetValueOrDefault(place) == amounts[i];
    }

    private LogIndex? Accept(long amount, int bytes)
    {
        foreach (var server in Connected().ToArray())
        {
            if (Start(server, amount, bytes) is { } index)
                return index;
        }

        return null;
    }

    /// <summary>Returns a unique command.</summary>
    public long Fresh() => ++_lastAmount * 1_000_000 + Random(1_000_000);

    /// <summary>Commits a new command on all servers.</summary>
    public LogIndex OneOnAll() => One(Fresh(), Servers, retry: true);

    protected override void WriteAndReadBack() => OneOnAll();

    private LabHost<Ledger, long> AddServer(Member member, LedgerOptions options)
    {
        var requests = new RequestCounts();
        _requests.Add(requests);
        var server = new LabHost<Ledger, long>(
            World,
            OptionsOf(member, options),
            ledger => new LedgerObserver(Checks, World.Scheduler, ledger, requests, Applied));
        server.Host.DiskFaults.MeanLatency = TimeSpan.FromMilliseconds(0.5);
        return server;
    }

    private KvServerOptions OptionsOf(Member member, LedgerOptions options) => LabCluster.OptionsOf(member) with
    {
        Storage = new StorageOptions { SegmentBytes = 4096, SnapshotChunkBytes = 1000 },
        Replica = new ReplicaOptions
        {
            FirstStart = LabCluster.FoundsQuietly(new Configuration(Voters())),
            Raft = new RaftOptions
            {
                Id = member.Id,
                ElectionTimeout = ElectionTimeout / options.Haste,
                HeartbeatInterval = HeartbeatInterval / options.Haste,
                MaxAppendBytes = options.MaxAppendBytes,
            },
            SnapshotEveryEntries = options.SnapshotEvery > 0 ? options.SnapshotEvery : int.MaxValue,
            TrailingEntries = options.SnapshotEvery / 2,
        },
    };
}

/// <summary>A command on its way into a server's log.</summary>
internal sealed class Proposal
{
    /// <summary>True if the server has accepted or refused the command.</summary>
    public bool IsDecided { get; set; }

    /// <summary>The index of the entry; null if the server does not lead.</summary>
    public LogIndex? Index { get; private set; }

    /// <summary>The term of the entry.</summary>
    public Term Term { get; private set; }

    /// <summary>The final outcome; null if the command never reached the server.</summary>
    public Task<ProposalOutcome<long>>? Outcome { get; set; }

    public void Decide(Raft raft, ReadOnlyMemory<byte> command)
    {
        IsDecided = true;
        // The log keeps the proposed memory without a copy, so Equals finds exactly this command.
        for (var index = raft.LastIndex; index >= raft.FirstIndex; index = index.Previous)
        {
            if (raft.Log[index].Data.Equals(command))
            {
                (Index, Term) = (index, raft.Log[index].Term);
                return;
            }
        }
    }
}
