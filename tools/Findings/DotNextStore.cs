using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace RaftKv.Findings;

/// <summary>A member of a cluster of DotNext.Net.Cluster, with its TCP transport and its write-ahead log.</summary>
internal sealed class DotNextStore : IStore
{
    private readonly Numbers _numbers = new(Directory.CreateDirectory("/data/snapshots"));
    private readonly WriteAheadLog _log;
    private readonly RaftCluster _cluster;

    public DotNextStore(int node, int nodes)
    {
        var configuration = new RaftCluster.TcpConfiguration(Address(node))
        {
            ConfigurationStorage = null!, // in memory, because the members never change
            ColdStart = false,
        };
        var members = ((InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage)
            .CreateInitialConfigurationBuilder();
        for (var member = 1; member <= nodes; member++)
            members.Add(Address(member));
        members.Build();
        _numbers.RestoreAsync().AsTask().Wait();
        _log = new WriteAheadLog(
            new WriteAheadLog.Options
            {
                Location = "/data/log",
                // The default maps files into memory, which the simulator does not support.
                MemoryManagement = WriteAheadLog.MemoryManagementStrategy.PrivateMemory,
            },
            _numbers);
        _cluster = new RaftCluster(configuration) { AuditTrail = _log };
        _cluster.StartAsync(CancellationToken.None).Wait();
        Console.WriteLine($"the log has {_log.LastEntryIndex} entries, {_log.LastCommittedEntryIndex} are committed");
    }

    public void Add(int number) => AddAsync(number).GetAwaiter().GetResult();

    public IReadOnlyCollection<int> ReadAll()
    {
        Add(0); // Only the leader can commit this, and then it has applied everything before it.
        return _numbers.Applied;
    }

    private static IPEndPoint Address(int node) => new(Dns.GetHostAddresses($"node{node}")[0], 3262);

    private async Task AddAsync(int number)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        try
        {
            await _cluster.ReplicateAsync((ReadOnlyMemory<byte>)BitConverter.GetBytes(number), token: timeout.Token);
            await _log.WaitForApplyAsync(_log.LastCommittedEntryIndex, timeout.Token);
        }
        catch (Exception problem) when (problem is NotLeaderException or OperationCanceledException)
        {
            throw new UnavailableException(problem.Message);
        }
    }

    /// <summary>The state machine. It never asks for a snapshot.</summary>
    private sealed class Numbers(DirectoryInfo snapshots) : SimpleStateMachine(snapshots)
    {
        public ConcurrentQueue<int> Applied { get; } = [];

        protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
        {
            if (entry.TryGetPayload(out var payload) && payload.Length == sizeof(int))
                Applied.Enqueue(BitConverter.ToInt32(payload.ToArray()));
            return new(false);
        }

        protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token) =>
            throw new NotSupportedException();

        protected override ValueTask RestoreAsync(FileInfo snapshot, CancellationToken token) =>
            throw new NotSupportedException();
    }
}
