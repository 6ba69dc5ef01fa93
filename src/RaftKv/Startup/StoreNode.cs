using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sharding;
using RaftKv.Storage;

namespace RaftKv.Startup;

/// <summary>The store of a node, as <c>serve</c> starts and stops it. Use it on the node's loop only.</summary>
internal sealed partial class StoreNode(
    KvServer server, ShardHost? shards, KvServerOptions settings, MemberPublisher? publisher, RuntimeGuard? runtime)
    : IMemberNode
{
    /// <summary>The server of the first group. In a store with shards, that is the controller.</summary>
    public KvServer Server { get; } = server;

    /// <summary>The shards; <see langword="null"/> if the store has none.</summary>
    public ShardHost? Shards { get; } = shards;

    RaftNode IMemberNode.Node => Server.Node;

    IReplica IMemberNode.First => Server.Replica;

    public KvServerOptions Options { get; } = settings;

    public MemberPublisher? Publisher { get; } = publisher;

    /// <summary>Reads the data in the way that the directory demands, repairs it if need be, and serves it.</summary>
    /// <exception cref="IOException">
    /// The disk fails, the options contradict the data, or the data is missing or damaged beyond repair.
    /// </exception>
    public static async Task<StoreNode> StartAsync(StoreNodeOptions options, NodePlatform platform)
    {
        var log = platform.Logging.CreateLogger("RaftKv.Node");
        var runtime = await RuntimeGuard.OpenAsync(options, platform.Disk, log);
        if (options.Server.Storage is { History: { } history, SegmentBytes: var segmentBytes })
        {
            var kept = new KeptHistory(platform.Disk, platform.FreeDiskBytes, history, segmentBytes, log);
            platform = platform with { Disk = kept };
        }

        // The next step may be the first to open the log.
        var storage = NodeDirectory.LoggingCuts(options.Server.Storage, platform.Logging);
        options = options with { Server = options.Server with { Storage = storage, Advice = options.Advice } };
        (options, var shards) = options.Plan is null
            ? (options, await StoreLayout.OpenAsync(options.Server, options.Shards, platform.Disk))
            : await MemberStart.PrepareAsync(options, platform, log);
        if (options.Shards > 0 && options.Shards != shards)
            LogOtherShards(log, options.Shards, shards);
        if (shards > 0 && options.HasEtcdPort)
            throw new ForeignStorageException(
                "EtcdPort", $"the store has {shards} shards, and etcd's API needs one group. Leave out EtcdPort.");
        // A class needs the memory for two states anyway, because it loads each of its snapshots as a test.
        var store = options.Server.KeyValue with { HoldsOneState = options.Server.KeyValue.Class is null };
        options = options with { Server = options.Server with { KeyValue = store } };
        var plan = options.Plan;
        var ofServer = options.Server with { NodesReturn = shards > 0 };
        if (shards > 0)
        {
            var replica = LogShare.Fit(ofServer.Replica, store.Memory, shards);
            ofServer = ofServer with { Replica = replica, Advice = MemberAdvice.ForShards };
        }

        var gate = new JoinGate();
        var server = await StartServerAsync(options with { Server = ofServer }, platform, gate, runtime, log);
        server.Replica.Failed += options.Failed;
        gate.Open(server.Node, server.Replica, options, log);
        server.Node.Health.HasEtcdFlags = options.Plan is { IsOfClass: false };
        server.Node.HasEtcdApi = options.HasEtcdPort || server.Node.Health.HasEtcdFlags;
        options.Started?.Invoke(server);
        return new StoreNode(
            server, shards > 0 ? await StartShardsAsync(server, shards, options) : null, options.Server,
            plan is not null ? new(server.Node, server.Replica, options.Server, plan, log) : null, runtime);
    }

    public async Task StopAsync()
    {
        Publisher?.Dispose();
        if (Shards is not null)
            await Shards.StopAsync();
        await Server.StopAfterAsync(
            () => runtime?.SaveAtStopAsync(Server.Node, [Server.Replica]) ?? Task.CompletedTask);
    }

    private static async Task<ShardHost> StartShardsAsync(KvServer controller, int shards, StoreNodeOptions options)
    {
        var host = await ShardHost.StartAsync(controller, new ShardHostOptions
        {
            Shards = shards,
            Replica = options.Server.Replica,
            KeyValue = options.Server.KeyValue,
            Others = [.. options.Members.Select(member => member.Address)],
            Observer = options.Observer,
            Started = options.Started,
        });
        host.Failed += options.Failed;
        return host;
    }

    /// <summary>Starts the server. If its data is damaged, the other members give it new data first.</summary>
    private static async Task<KvServer> StartServerAsync(
        StoreNodeOptions options, NodePlatform platform, JoinGate gate, RuntimeGuard? runtime, ILogger log)
    {
        var replica = options.Server.Replica with
        {
            RequireOwnData = async data =>
            {
                await DataKind.RequireStoreAsync(options.Directory, data);
                if (runtime is not null)
                    await runtime.RecordAsync(GroupId.First, data);
            },
        };
        try
        {
            return await StartOnceAsync();
        }
        catch (InvalidDataException unreadable)
        {
            throw new InvalidDataException($"{unreadable.Message} {DataKind.Advice}", unreadable);
        }
        catch (CorruptStorageException damage) when (!options.Server.NodesReturn)
        {
            await MemberRepair.RunAsync(options, platform, damage, log);
            return await StartOnceAsync();
        }

        Task<KvServer> StartOnceAsync() => KvServer.StartGuardedAsync(
            options.Server with { Replica = replica }, platform, gate.MayJoin,
            options.Observer is { } observer ? machine => observer(GroupId.First, machine) : null);
    }

    [LoggerMessage(
        7, LogLevel.Warning, "Shards is {Wanted}, but the store keeps its {Stored} shards", EventName = "OtherShards")]
    private static partial void LogOtherShards(ILogger logger, int wanted, int stored);
}
