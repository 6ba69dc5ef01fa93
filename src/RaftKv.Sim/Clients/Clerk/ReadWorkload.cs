using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Workload;

/// <summary>Draws the consistency and the servers of each read.</summary>
internal sealed class ReadWorkload(
    SeedConfiguration configuration, IDecisions choose, Clerk clerk, TimeProvider time, SimCluster cluster,
    StaleReads staleReads)
{
    public Task<KvResult> ReadAsync(string name, CancellationToken cancellationToken)
    {
        if (Often("through the log", configuration.Workload.LogReadPercent))
            return AskAsync(name, new ReadOptions { Consistency = ReadConsistency.Log }, cancellationToken);
        if (Often("stale", configuration.Workload.StaleReadPercent))
            return ReadStaleAsync(name, cancellationToken);
        var options = new ReadOptions
        {
            Consistency = choose.Choose("lease", 2) == 1 ? ReadConsistency.Lease : ReadConsistency.ReadIndex,
            Servers = Often("any server", configuration.Workload.AnyServerPercent) ? cluster.Addresses : null,
        };
        if (options.Servers is null || configuration.ClusterFaults.MembershipEvery == TimeSpan.Zero)
            return AskAsync(name, options, cancellationToken);
        return AskBrieflyAsync(name, options, cancellationToken);
    }

    /// <summary>
    /// Reads with a time-out. All servers that may answer could have left the cluster, and then none would.
    /// </summary>
    private async Task<KvResult> AskBrieflyAsync(string key, ReadOptions options, CancellationToken cancellationToken)
    {
        using var patience = new CancellationTokenSource(configuration.ElectionTimeout * 10, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, patience.Token);
        return await AskAsync(key, options, either.Token);
    }

    private async Task<KvResult> ReadStaleAsync(string name, CancellationToken cancellationToken)
    {
        var server = choose.Choose("server", cluster.Hosts.Count);
        var host = cluster.Hosts[server];
        var generation = host.Generation;
        var floor = staleReads.Floor(server, generation);
        var options = new ReadOptions { Consistency = ReadConsistency.Stale, Servers = [cluster.Addresses[server]] };
        var answer = await AskAsync(name, options, cancellationToken);
        var incarnation = generation == host.Generation ? generation : 0;
        staleReads.Check(answer.Revision, server, incarnation, floor);
        return answer;
    }

    private Task<KvResult> AskAsync(string key, ReadOptions options, CancellationToken cancellationToken) =>
        clerk.ReadAsync(KvRequest.Get(key), options, cancellationToken).AsTask();

    private bool Often(string site, int percent) => percent > 0 && choose.Choose(site, 100) < percent;
}
