using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Bench;

/// <summary>A cluster of one server, with its disk in memory, and a client that has a session.</summary>
internal sealed class BenchServer : INetwork, IEntropy, IDisposable
{
    private const int CallsAtOnce = 64;

    private static readonly Member _self = new(new NodeId(1), "bench:1", MemberRole.Voter);

    private readonly KvOptions _options;
    private readonly NodePlatform _platform;
    private readonly BenchTimers _timers = new();
    private readonly Random _random = new(1);
    private KvServer _server;
    private ClientId _client;
    private ulong _request;

    public BenchServer(KvOptions options)
    {
        _options = options;
        SynchronizationContext.SetSynchronizationContext(Loop);
        _platform = new NodePlatform(Loop, _timers, this, Disk, this, NullLoggerFactory.Instance);
        _server = Start(FirstStart.Founds(new Configuration([_self])));
    }

    public BenchLoop Loop { get; } = new();

    public MemoryDisk Disk { get; } = new();

    public KvServer Server => _server;

    /// <summary>Stops the server and starts it again from its disk.</summary>
    public void Restart()
    {
        _server.Dispose();
        _server = Start(FirstStart.Refused);
    }

    /// <summary>Sends requests, some at a time, until all are answered.</summary>
    public void Send(int count, Func<int, KvRequest> request) => Loop.Run(SendAsync(count, request), _timers);

    /// <summary>Opens sessions that nobody uses.</summary>
    public void OpenSessions(int count) => Loop.Run(OpenAsync(count), _timers);

    /// <summary>Lets time pass.</summary>
    public void Wait(TimeSpan time) => Loop.Run(WaitAsync(time), _timers);

    public void Dispose()
    {
        _server.Dispose();
        Disk.Dispose();
    }

    public int Below(int exclusiveMax) => _random.Next(exclusiveMax);

    public ulong NextUInt64() => (ulong)_random.NextInt64();

    public IDisposable Listen(string address, Action<IConnection> accept) => new MemoryStream();

    public ValueTask<ConnectResult> ConnectAsync(string address, CancellationToken cancellationToken) =>
        new(new ConnectResult(null, "there is nobody else"));

    private KvServer Start(FirstStart firstStart)
    {
        var options = new KvServerOptions
        {
            ClusterId = "bench",
            Address = _self.Address,
            Replica = new ReplicaOptions { Raft = new RaftOptions { Id = _self.Id }, FirstStart = firstStart },
            KeyValue = _options,
        };
        return Loop.Run(StartAsync(options), _timers);
    }

    private async Task<KvServer> StartAsync(KvServerOptions options)
    {
        await Task.Yield();
        var server = await KvServer.StartAsync(options, _platform);
        while (server.Replica.Raft.Role != Role.Leader || server.Replica.Applied < server.Replica.Raft.CommitIndex)
            await Task.Yield();
        _server = server;
        return server;
    }

    private async Task<bool> OpenAsync(int count)
    {
        for (var i = 0; i < count; i++)
            await OpenAsync();
        return true;
    }

    private async Task<ClientId> OpenAsync()
    {
        var nonce = new ClientId(NextUInt64());
        var reply = await _server.ExecuteAsync(new(KvRequest.OpenSession, nonce, new(1), new(1)));
        return reply.Result.Session?.Client ?? throw new InvalidOperationException(reply.Detail);
    }

    private async Task<bool> SendAsync(int count, Func<int, KvRequest> request)
    {
        // The last session may have expired: reads do not renew it, and on a busy machine they take long.
        _client = await OpenAsync();
        var (next, first) = (0, _request + 1);
        await Task.WhenAll(Enumerable.Range(0, CallsAtOnce).Select(_ => CallAsync()));
        return true;

        async Task CallAsync()
        {
            await Task.Yield();
            while (next < count)
            {
                var own = request(next++);
                var id = ++_request;
                // Requests from before the window have been answered. A Clerk acknowledges them, too.
                var acknowledged = id > first + CallsAtOnce ? id - CallsAtOnce : first;
                var reply = await _server.ExecuteAsync(new(own, _client, new(id), new(acknowledged)));
                if (reply.Status != KvStatus.Ok)
                    throw new InvalidOperationException($"{own}: {reply.Status}, {reply.Detail}");
            }
        }
    }

    private async Task<bool> WaitAsync(TimeSpan time)
    {
        await Task.Delay(time, _timers);
        return true;
    }
}
