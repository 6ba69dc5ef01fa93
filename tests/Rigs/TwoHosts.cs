using RaftKv.Platform;

namespace RaftKv.Rigs;

/// <summary>A client and a server in one of the two worlds: simulated, or on real sockets.</summary>
public abstract class TwoHosts : IDisposable
{
    /// <summary>An address of the server.</summary>
    public abstract string Address { get; }

    internal abstract INetwork Client { get; }

    internal abstract INetwork Server { get; }

    public abstract Task OnClientAsync(Action action);

    public abstract Task OnServerAsync(Action action);

    /// <summary>Lets time pass until a condition is true.</summary>
    public abstract Task UntilAsync(string what, Func<bool> condition);

    /// <summary>Lets enough time pass for all sent data to arrive.</summary>
    public abstract Task SettleAsync();

    /// <summary>An address that never answers.</summary>
    public abstract string SilentAddress();

    /// <summary>Connects the client to a process that then disappears without closing the connection.</summary>
    internal abstract Task<Endpoint> ConnectToVanishedAsync();

    public abstract void Dispose();

    /// <summary>Connects the client. The server does not read until the test starts it.</summary>
    internal async Task<(Endpoint Client, Endpoint Server)> ConnectAsync()
    {
        Endpoint? accepted = null;
        await OnServerAsync(() => Server.Listen(Address, connection => accepted = new Endpoint(connection)));
        var (connection, _) = await DialAsync(Address);
        var client = new Endpoint(connection!);
        await OnClientAsync(client.Start);
        await UntilAsync("the server has accepted", () => accepted is not null);
        return (client, accepted!);
    }

    internal async Task<ConnectResult> DialAsync(string address, CancellationToken cancellationToken = default)
    {
        ConnectResult? result = null;
        await OnClientAsync(async () => result = await Client.ConnectAsync(address, cancellationToken));
        await UntilAsync("the dial has ended", () => result is not null);
        return result!.Value;
    }
}

/// <summary>One end of a connection. It records all callbacks.</summary>
internal sealed class Endpoint(IConnection connection) : IConnectionHandler
{
    private readonly List<byte> _received = [];

    public IConnection Connection { get; } = connection;

    public long ReceivedBytes => _received.Count;

    public byte[] Received => [.. _received];

    public List<string> Closings { get; } = [];

    public Action OnReceived { get; set; } = static () => { };

    public Action OnClosed { get; set; } = static () => { };

    public void Start() => Connection.Start(this);

    void IConnectionHandler.Received(ReadOnlySpan<byte> bytes)
    {
        _received.AddRange(bytes);
        OnReceived();
    }

    void IConnectionHandler.Closed(string reason)
    {
        Closings.Add(reason);
        OnClosed();
    }
}
