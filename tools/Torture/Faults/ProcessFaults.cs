namespace RaftKv.Torture.Faults;

/// <summary>Kills, pauses, restarts and upgrades nodes, the leader more often than others.</summary>
internal sealed class ProcessFaults(TestedCluster cluster, EventLog log) : IFault
{
    public async Task InjectAsync(Random random)
    {
        if (random.Next(12) == 0)
        {
            await KillAllAsync();
            return;
        }

        var preferred = random.Next(2) == 0 ? await cluster.LeaderAsync() : null;
        if (cluster.Take(random, preferred) is not { } node)
            return;
        var time = TimeSpan.FromSeconds(random.NextDouble() * (random.Next(3) == 0 ? 10 : 1));
        switch (random.Next(5))
        {
            case 0 or 1:
                Tell("kill", node, $"killed for {time.TotalSeconds:f1} s");
                await node.KillAsync();
                await Task.Delay(time);
                break;
            case 2 or 3 when node.IsRunning:
                Tell("pause", node, $"paused for {time.TotalSeconds:f1} s");
                await node.PauseAsync(time);
                break;
            default:
                Tell("restart", node, "stopped in good order and started again");
                await node.StopAsync();
                break;
        }

        if (cluster.NeedsOtherBuild(node) && !node.IsRunning)
            cluster.ChangeBuild(node);
        node.Start();
        node.IsTaken = false;
    }

    private async Task KillAllAsync()
    {
        log.Count("kill all");
        log.Say("all", "killed and started again");
        var nodes = cluster.Nodes.Where(node => !node.IsTaken).ToArray();
        await Task.WhenAll(nodes.Select(node => node.KillAsync()));
        foreach (var node in nodes)
            node.Start();
    }

    private void Tell(string kind, TestedNode node, string what)
    {
        log.Count(kind);
        log.Say($"n{node.Id}", what);
    }
}
