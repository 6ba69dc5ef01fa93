using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

/// <summary>
/// Two-phase commit with presumed abort. The mistake: the coordinator keeps its decision only in memory. After a crash,
/// it tells a shard to abort a transaction that another shard has committed.
/// </summary>
public sealed class TwoPhaseCommit(bool logsDecision)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);

    private sealed record Begin;

    private sealed record Prepare(ulong Id);

    private sealed record Prepared;

    private sealed record Inquire(ulong Id);

    /// <summary>In the journal of a shard, null stands for a transaction that is only prepared.</summary>
    private sealed record Decision(ulong Id, bool? Commits);

    public void Simulate(ScenarioRun run)
    {
        var outcomes = new Dictionary<ulong, bool?>();
        IReadOnlyList<SimNode> shards = [];
        var coordinator = run.World.AddNode("coordinator", (node, platform) => CoordinateAsync(node, platform, shards));
        shards = run.World.AddNodes(
            "shard", 2, (node, platform) => RunShardAsync(node, platform, coordinator, Decided));
        var client = run.World.AddNode("client", _ => { });
        run.Repeat("transaction", client, TimeSpan.FromMilliseconds(200), async (_, _) =>
            client.Send(coordinator, new Begin()));
        run.RunWithFaults([coordinator, .. shards]);
        run.World.RunFor(TimeSpan.FromSeconds(3));

        void Decided(Decision decision)
        {
            if (!outcomes.TryAdd(decision.Id, decision.Commits) && outcomes[decision.Id] != decision.Commits)
                run.Fail("all shards decide alike", $"transaction {decision.Id} has committed and aborted");
        }
    }

    private async Task CoordinateAsync(SimNode node, NodePlatform platform, IReadOnlyList<SimNode> shards)
    {
        var journal = await Journal.OpenAsync<ulong>(platform.Disk);
        var committed = journal.Recovered.ToHashSet();
        var undecided = new HashSet<ulong>();

        node.Serve<Inquire>(inquire => undecided.Contains(inquire.Id) ? null : DecisionOf(inquire.Id));
        node.On<Begin>(async (_, _) =>
        {
            var id = platform.Entropy.NextUInt64() >> 16;
            undecided.Add(id);
            if (await node.AskAsync<Prepared>(shards, new Prepare(id), needed: shards.Count, _timeout) is not null)
            {
                if (logsDecision)
                    await journal.AppendAsync(id);
                committed.Add(id);
            }

            undecided.Remove(id);
            foreach (var shard in shards)
                node.Send(shard, DecisionOf(id));
        });

        Decision DecisionOf(ulong id) => new(id, committed.Contains(id));
    }

    private static async Task RunShardAsync(
        SimNode node, NodePlatform platform, SimNode coordinator, Action<Decision> decided)
    {
        var journal = await Journal.OpenAsync<Decision>(platform.Disk);
        var commits = new SortedDictionary<ulong, bool?>();
        foreach (var decision in journal.Recovered)
            commits[decision.Id] = decision.Commits;

        node.On<Decision>((_, decision) => ApplyAsync(decision));
        node.Serve<Prepare>(async prepare =>
        {
            if (commits.TryAdd(prepare.Id, null))
                journal.Write(new Decision(prepare.Id, null));
            await journal.FlushAsync();
            return new Prepared();
        });

        // A decision may be lost, so the shard asks about each transaction that is still in doubt.
        while (true)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500), platform.Time);
            foreach (var (id, _) in commits.Where(pair => pair.Value is null).ToList())
            {
                if (await node.AskAsync<Decision>(coordinator, new Inquire(id), _timeout) is { } decision)
                    await ApplyAsync(decision);
            }
        }

        async Task ApplyAsync(Decision decision)
        {
            if (commits.GetValueOrDefault(decision.Id) is not null)
                return;
            commits[decision.Id] = decision.Commits;
            decided(decision);
            await journal.AppendAsync(decision);
        }
    }
}
