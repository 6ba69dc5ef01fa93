using System.Diagnostics.CodeAnalysis;
using RaftKv.Client;
using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>A cluster of one node in this process, on loopback, with a Clerk.</summary>
[SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
public class LocalNode : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(2);
    private CancellationTokenSource _stop = new();
    private Task<Exception?> _running = Task.FromResult<Exception?>(null);

    /// <summary>The node's address for Clerks.</summary>
    internal string Address => $"127.0.0.1:{_port}";

    /// <summary>The endpoint of the etcd API.</summary>
    internal string Endpoint => $"127.0.0.1:{_port + 1}";

    /// <summary>The port of the HTTP pages; 0: none.</summary>
    internal int HttpPort { get; init; }

    internal Clerk Clerk { get; private set; } = null!;

    /// <summary>Changes the options before the node starts.</summary>
    internal Action<NodeOptions>? Configure { get; init; }

    private NodeOptions Options
    {
        get
        {
            var options = Defaults;
            Configure?.Invoke(options);
            return options;
        }
    }

    private NodeOptions Defaults => new()
    {
        Id = 1,
        Members = { ["1"] = Address },
        DataDirectory = _directory.File("data"),
        EtcdPort = _port + 1,
        HttpPort = HttpPort,
    };

    public virtual async ValueTask InitializeAsync()
    {
        await NodeHost.InitAsync(Options);
        Start();
        Clerk = RaftKvClient.Connect(Address);
        await Clerk.PutAsync("ready", "");
    }

    public virtual async ValueTask DisposeAsync()
    {
        await Clerk.DisposeAsync();
        await StopAsync();
        _directory.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Replaces the store with an empty one at the same address.</summary>
    internal async Task FoundAgainAsync()
    {
        await Clerk.DisposeAsync();
        await StopAsync();
        Directory.Delete(_directory.File("data"), recursive: true);
        await InitializeAsync();
    }

    /// <summary>Starts the node with its old data.</summary>
    internal void Start()
    {
        _stop = new CancellationTokenSource();
        _running = NodeHost.RunAsync(Options, joins: false, _stop.Token);
    }

    internal async Task StopAsync()
    {
        await _stop.CancelAsync();
        Assert.Null(await _running);
        _stop.Dispose();
    }
}
