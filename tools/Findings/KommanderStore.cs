using Kommander;
using Kommander.Communication.Grpc;
using Kommander.Discovery;
using Kommander.Time;
using Kommander.WAL;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftKv.Findings;

/// <summary>
/// A member of a cluster of Kommander, with gRPC on Kestrel. Its log is in memory, because the durable ones need native
/// libraries. So it promises nothing after a crash.
/// </summary>
internal sealed class KommanderStore : IStore
{
    private const int Port = 8001;
    private const int Partition = 1;
    private const string EntryType = "number";

    private readonly InMemoryWAL _log = new(NullLogger<IRaft>.Instance);
    private readonly RaftManager _raft;

    public KommanderStore(int node, int nodes)
    {
        var configuration = new RaftConfiguration
        {
            NodeName = $"node{node}",
            NodeId = node,
            Host = $"node{node}",
            Port = Port,
            GrpcScheme = "http://",
        };
        var others = Enumerable.Range(1, nodes).Where(other => other != node);
        _raft = new RaftManager(
            configuration, new StaticDiscovery([.. others.Select(other => new RaftNode($"node{other}:{Port}"))]), _log,
            new GrpcCommunication(), new HybridLogicalClock(), NullLogger<IRaft>.Instance);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(
            kestrel => kestrel.ListenAnyIP(Port, listener => listener.Protocols = HttpProtocols.Http2));
        builder.Services.AddSingleton<IRaft>(_raft).AddGrpc();
        var app = builder.Build();
        app.MapGrpcRaftRoutes();
        app.StartAsync().Wait();
        _raft.JoinCluster().Wait();
    }

    public void Add(int number)
    {
        var result = _raft.ReplicateLogs(Partition, EntryType, BitConverter.GetBytes(number)).Result;
        if (!result.Success)
            throw new UnavailableException($"{result.Status}");
    }

    public IReadOnlyCollection<int> ReadAll()
    {
        Add(0); // Only the leader can commit this, and its log must contain every committed entry.
        return
        [
            .. _log.ReadLogs(Partition).Where(entry => entry.LogType == EntryType)
                .Select(entry => BitConverter.ToInt32(entry.LogData)),
        ];
    }
}
