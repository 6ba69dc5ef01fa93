using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Parts.Platform.Network;

public sealed class SimulatedNetworkTests() : NetworkContract(new SimulatedHosts())
{
    [Fact]
    public Task A_half_open_connection_ends_only_when_it_is_used() => HalfOpenConnectionEndsOnlyWhenItIsUsedAsync();
}

public sealed class SimulatedByteStreamTests() : NetworkContract(new SimulatedHosts(DeliveryMode.ByteStream))
{
    [Fact]
    public Task A_half_open_connection_ends_only_when_it_is_used() => HalfOpenConnectionEndsOnlyWhenItIsUsedAsync();
}

internal sealed class SimulatedHosts : TwoHosts
{
    private readonly SimWorld _world;
    private readonly SimNode _client;
    private readonly SimNode _server;
    private NodePlatform _clientPlatform = null!;
    private NodePlatform _serverPlatform = null!;

    public SimulatedHosts(DeliveryMode mode = DeliveryMode.Ordered)
    {
        _world = new SimWorld(1, new WorldOptions { Network = new NetworkOptions { Mode = mode } });
        _client = _world.AddNode("client", platform => _clientPlatform = platform);
        _server = _world.AddNode("server", platform => _serverPlatform = platform);
        _client.Start();
        _server.Start();
        _world.RunFor(TimeSpan.Zero);
    }

    public override string Address => "server:1";

    internal override INetwork Client => _clientPlatform.Network;

    internal override INetwork Server => _serverPlatform.Network;

    public override Task OnClientAsync(Action action) => RunAsync(_client, action);

    public override Task OnServerAsync(Action action) => RunAsync(_server, action);

    public override Task UntilAsync(string what, Func<bool> condition)
    {
        var holds = _world.RunUntil(condition, TimeSpan.FromMinutes(1));
        Assert.True(holds, $"Waited in vain until {what}. {_world.Failure}");
        return Task.CompletedTask;
    }

    public override Task SettleAsync()
    {
        _world.RunFor(TimeSpan.FromMilliseconds(100));
        return Task.CompletedTask;
    }

    public override string SilentAddress() => "nowhere:1";

    internal override async Task<Endpoint> ConnectToVanishedAsync()
    {
        var (client, _) = await ConnectAsync();
        _server.Crash(isPowerLoss: true);
        _server.Start();
        return client;
    }

    public override void Dispose()
    {
    }

    private async Task RunAsync(SimNode node, Action action)
    {
        var done = false;
        node.Post(() =>
        {
            action();
            done = true;
        });
        await UntilAsync("the action has run", () => done);
    }
}
