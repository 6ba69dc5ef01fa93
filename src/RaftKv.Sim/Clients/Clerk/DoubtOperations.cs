using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Loses the answer to a write, and lets its retries meet a former leader, a redirection to a server that the Clerk
/// has never heard of, and refused connections. None of them says anything about the first attempt.
/// </summary>
internal sealed class DoubtOperations(SimCluster cluster, SeedConfiguration configuration)
{
    public async Task WriteAsync(Job job)
    {
        if (cluster.Current.LeaderOf(0)?.Machine is not { Server: { } server } leader)
            return;
        job.Announce($"write with a Clerk that knows only {leader.Address}, and lose the answer");
        job.MayBeRejected = true;
        var own = job with { Connection = job.Client.ConnectTo(leader.Address, configuration.ElectionTimeout * 2) };
        try
        {
            // This opens the session.
            await AppendAsync(own);
            var writing = AppendAsync(own);
            await LoseAnswerAsync(own, leader, server);
            await writing;
        }
        finally
        {
            await StoreClient.CloseAsync(own);
        }
    }

    private static Task<KvResult> AppendAsync(Job job) =>
        job.ExecuteAsync(KvRequest.Append(job.Draw.Key(), job.Draw.Value()));

    private async Task LoseAnswerAsync(Job job, Machine leader, KvServer server)
    {
        var world = job.Client.World;
        var client = job.Client.Host.Index;
        var answers = world.Network.Link(leader.Host.Index, client);
        var others = cluster.Hosts.Except([leader.Host])
            .Select(host => world.Network.Link(client, host.Index)).ToList();
        answers.IsUp = false;
        others.ForEach(link => link.Refuses = true);
        world.After(job.Draw.Time(0, 4), () => others.ForEach(link => link.Refuses = false));

        await job.WaitAsync(configuration.ElectionTimeout / 4);
        server.Node.Loop.Post(_ => _ = server.Replica.TransferAsync(), null);
        await job.WaitAsync(configuration.ElectionTimeout / 4);
        answers.IsUp = true;
        world.Network.BreakConnections(client, leader.Host.Index);
    }
}
