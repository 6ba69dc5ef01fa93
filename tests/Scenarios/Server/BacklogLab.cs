using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Sim.World;

namespace RaftKv.Scenarios.Server;

/// <summary>Three nodes with the default timeouts, whose links and disks a test can slow down, and a Clerk.</summary>
internal sealed class BacklogLab(Rig rig, LabCluster cluster)
{
    public Rig Rig => rig;

    public LabCluster Cluster => cluster;

    /// <summary>The first leader.</summary>
    public KvServer Leader { get; } = cluster.Leader;

    public KvServer[] Followers { get; } = [.. cluster.Servers.Except([cluster.Leader])];

    public Clerk Clerk { get; } = cluster.NewClerk();

    public static void Run(Func<BacklogLab, Task> test, Func<KvServerOptions, KvServerOptions>? configure = null) =>
        Rig.Run(async rig =>
        {
            var cluster = new LabCluster(rig, 3) { HasOwnHosts = true, Configure = configure ?? (options => options) };
            await cluster.StartAsync();
            var lab = new BacklogLab(rig, cluster);
            await lab.PutAsync("first", 1);
            await test(lab);
        });

    public void LimitLinks(int bytesPerSecond, int roundTripMs = 0) =>
        Array.ForEach(Followers, follower => LimitLink(follower, bytesPerSecond, roundTripMs));

    public void LimitLink(KvServer follower, int bytesPerSecond, int roundTripMs = 0)
    {
        var link = rig.World.Network.Link(cluster.HostOf(Leader).Index, cluster.HostOf(follower).Index);
        link.Wire ??= new SharedWire(rig.World.Scheduler);
        link.Wire.BytesPerSecond = bytesPerSecond;
        link.ExtraLatency = Rig.Ms(roundTripMs);
    }

    public void SlowDisks(IEnumerable<KvServer> servers, int flushMs)
    {
        foreach (var server in servers)
            cluster.HostOf(server).DiskFaults.LeastFlushTime = Rig.Ms(flushMs);
    }

    public Task<KvResult> PutAsync(string key, int bytes, CancellationToken cancellationToken = default) =>
        Clerk.ExecuteAsync(KvRequest.Put(key, new byte[bytes]), cancellationToken).AsTask();

    /// <summary>Runs writers that each wait for their last answer.</summary>
    public Task WriteAsync(int writers, int rounds, int bytes) => Task.WhenAll(
        Enumerable.Range(0, writers).Select(async writer =>
        {
            await rig.SleepAsync(Rig.Ms(writer));
            for (var round = 0; round < rounds; round++)
                await PutAsync($"k{writer}", bytes);
        }));
}
