using RaftKv.Client;

namespace RaftKv.Sharding;

/// <summary>An operator's change of the map.</summary>
/// <param name="Make">Makes the next map from the present one, and from a survey of its nodes.</param>
internal sealed record MapChange(Func<ShardMap, NodeSurvey, ShardMap> Make)
{
    /// <summary>Nodes that count as running even if they do not answer yet.</summary>
    public IReadOnlyList<ShardNode> Starting { get; init; } = [];

    /// <summary>Whether a node may become so full that it refuses writes.</summary>
    public bool MayFill { get; init; }

    /// <summary>Whether only the sizes show if any shard moves.</summary>
    public bool NeedsSizes { get; init; }
}

/// <summary>Makes a map that the nodes can reach: it sends shards only to nodes that answer and have room.</summary>
/// <param name="clerk">A Clerk of the store.</param>
/// <param name="isForced">Whether the room of the nodes does not matter.</param>
/// <param name="report">Tells the operator for which node the plan waits.</param>
internal sealed class MapPlanner(Clerk clerk, bool isForced, Action<string> report)
{
    /// <summary>Plans a change. Call it on the loop.</summary>
    /// <returns>The next map, and the silent nodes that stay in it.</returns>
    /// <exception cref="KvRejectedException">The change is impossible, or a node has no room.</exception>
    /// <exception cref="ClerkUnavailableException">The change needs a node that does not answer.</exception>
    public async Task<(ShardMap Next, ShardNode[] Silent)> PlanAsync(
        ShardMap map, MapChange change, CancellationToken cancellationToken)
    {
        var next = change.Make(map, NodeSurvey.Blank(map));
        if (!change.NeedsSizes && next.Shards.Zip(map.Shards).All(shard => shard.First.SequenceEqual(shard.Second)))
            return (next, []);
        using var calls = clerk.CallNodes();
        var timeout = calls.Options.OperationTimeout;
        var began = clerk.Time.GetTimestamp();
        while (true)
        {
            var survey = await new Surveyor(calls, cancellationToken).TakeAsync(map, next.Nodes);
            ShardNode[] silent = [.. survey.Silent.Except(change.Starting).Where(node => !node.IsLeaving)];
            next = change.Make(map, survey with { Silent = silent });
            var needed = silent.IntersectBy(survey.Receivers(map, next), node => node.Id).FirstOrDefault();
            if (needed is null)
            {
                if (!isForced)
                    survey.RequireRoom(map, next, change.MayFill);
                return (next, silent);
            }

            if (timeout != Timeout.InfiniteTimeSpan && clerk.Time.GetElapsedTime(began) >= timeout)
                throw new ClerkUnavailableException($"Nothing has moved. {ShardReports.Silence(needed)}");
            report($"Waiting for node {needed.Id}, which does not answer at {needed.Address}.");
            await clerk.PauseAsync(cancellationToken);
            ObjectDisposedException.ThrowIf(clerk.Closing.IsCancellationRequested, clerk);
        }
    }
}
