using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Stops all nodes while they work, and lets their processes go on, as a program does that embeds a node. The end of a
/// process would hide what a node forgets: each call must end, and no timer, connection, file or memory may stay.
/// </summary>
internal sealed class OrderlyStop(SimWorld world, SimCluster cluster, SeedConfiguration configuration)
{
    private const int Rounds = 4;

    /// <summary>In election time-outs. The shards hand over, and then their controller does.</summary>
    private const int ToStop = 8;

    private readonly List<Task> _calls = [];

    public void Run()
    {
        var stopped = new List<(Machine Machine, RaftNode Node)>();
        foreach (var (host, machine) in cluster.Machines.Index())
        {
            machine.Host.Resume();
            if (machine.Server is not { Replica.IsStopped: false } first)
                continue;
            KvServer[] servers = [.. cluster.ServersOn(host)];
            machine.Host.Post(() => _calls.Add(StopAsync(machine, servers)));
            stopped.Add((machine, first.Node));
        }

        world.RunFor(cluster.LongestTimeout * ToStop);
        if (_calls.Count(call => !call.IsCompleted) is > 0 and var open)
            world.Fail(Leftovers.Property, $"{open} calls still wait although all nodes were told to stop");
        foreach (var call in _calls.Where(call => call.IsCompleted))
            call.GetAwaiter().GetResult();
        // A single question to another member may run into its time-out.
        world.RunFor(new RpcOptions().StallTimeout);
        foreach (var (machine, node) in stopped)
        {
            if (Leftovers.AfterStop(machine, node) is { } found)
                world.Fail(Leftovers.Property, $"after its node has stopped, {found}");
        }
    }

    private async Task StopAsync(Machine machine, KvServer[] servers)
    {
        var node = machine.Node!;
        var step = configuration.Faults.Latency + configuration.Faults.FlushLatency;
        for (var rounds = world.Choose.Choose("rounds", Rounds); rounds >= 0; rounds--)
        {
            Array.ForEach(servers, BeginCalls);
            await Task.Delay(world.Choose.Between("pause", TimeSpan.Zero, step * 2), node.Server.Node.Time);
        }

        machine.Services?.Dispose();
        await node.StopAsync();
        // The program owns the servers of its side groups.
        foreach (var side in servers.Where(server => server != node.Server && node.Shards is null))
            side.Dispose();
        Array.ForEach(servers, BeginCalls);
    }

    /// <summary>These calls change nothing, but one of them goes through the log.</summary>
    private void BeginCalls(KvServer server)
    {
        var read = new KvCommand(KvRequest.Get("k0"), default, new(1), new(1));
        var watch = KvRequest.Watch(KvScan.Of("k0"), server.StateMachine.Revision + 1, TimeSpan.FromHours(1));
        foreach (var consistency in Enum.GetValues<ReadConsistency>())
            _calls.Add(server.ExecuteAsync(read with { Consistency = consistency }).AsTask());
        _calls.Add(server.ExecuteAsync(read with { Request = watch, Consistency = ReadConsistency.Stale }).AsTask());
    }
}
