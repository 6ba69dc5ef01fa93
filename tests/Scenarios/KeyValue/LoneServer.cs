using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.KeyValue;

/// <summary>A simulated cluster of one server, and a client with a session on its loop.</summary>
internal sealed class LoneServer(KvServer server, ClientId client)
{
    private ulong _number;

    public KvServer Server => server;

    public KvState State => server.StateMachine.State;

    /// <summary>Runs a script to its end.</summary>
    public static void Run(Func<KvServerOptions, KvServerOptions> configure, Func<LoneServer, Task> script)
    {
        var world = new SimWorld(seed: 1);
        var self = new Member(new NodeId(1), "n1", MemberRole.Voter);
        var options = configure(new KvServerOptions
        {
            ClusterId = "sim",
            Address = self.Address,
            Replica = new() { Raft = new() { Id = self.Id }, FirstStart = FirstStart.Founds(new([self])) },
        });
        Task? running = null;
        world.AddNode(self.Address, async platform =>
        {
            var server = await KvServer.StartAsync(options, platform);
            await Task.Delay(TimeSpan.FromSeconds(2), platform.Time);
            var opened = await server.ExecuteAsync(KvCommands.Open(1));
            running = script(new LoneServer(server, opened.Result.Session!.Client));
        }).Start();

        for (var second = 0; second < 600 && running is not { IsCompleted: true }; second++)
            world.RunFor(TimeSpan.FromSeconds(1));

        Assert.True(running is { IsCompleted: true }, "the script has not ended");
        running.GetAwaiter().GetResult();
    }

    /// <summary>A transaction that puts so many keys.</summary>
    public static KvRequest Puts(string prefix, int keys, int valueBytes) => KvRequest.Transact(new(
        [], [.. Enumerable.Range(0, keys).Select(key => KvRequest.Put($"{prefix}{key}", new byte[valueBytes]))], []));

    /// <summary>Executes a request, and retries while the server is busy.</summary>
    public async Task<KvResult> ExecuteAsync(KvRequest request)
    {
        var number = new RequestId(++_number);
        while (true)
        {
            var reply = await server.ExecuteAsync(new KvCommand(request, client, number, number));
            if (reply.Status != KvStatus.Busy)
                return reply.Result;
            await IdleAsync(TimeSpan.FromMilliseconds(10));
        }
    }

    public Task IdleAsync(TimeSpan time) => Task.Delay(time, server.Node.Time);
}
