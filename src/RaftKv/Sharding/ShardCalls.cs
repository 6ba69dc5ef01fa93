using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sharding;

/// <summary>A node's calls to the leaders of the controller and of the shards.</summary>
/// <param name="host">The node's shards.</param>
/// <param name="clerk">Its Clerk of the store.</param>
/// <param name="nodes">Its connections to single nodes.</param>
internal sealed partial class ShardCalls(ShardHost host, Clerk clerk, NodeCalls nodes)
{
    private Task<ShardMap?>? _reading;

    /// <summary>Asks the leader of a shard for its members.</summary>
    public async Task<Configuration> MembersOfAsync(int shard)
    {
        await using var group = clerk.For(host.GroupOf(shard), [.. host.Map!.Addresses]);
        return await RetryAsync(async () => await group.GetSettledMembersAsync(CancellationToken.None));
    }

    /// <summary>Asks the leader of a shard how much memory its keys take.</summary>
    /// <returns><see langword="null"/> if no leader answers.</returns>
    public async Task<long?> MemoryOfAsync(int shard, Configuration members)
    {
        foreach (var member in members.Members.Where(member => member.Role != MemberRole.Learner))
        {
            var node = new ShardNode(ReplicaId.NodeOf(member.Id).Value, member.Address);
            var status = await nodes.AskStatusAsync(node, host.GroupOf(shard), CancellationToken.None);
            if (status?.Role == Role.Leader)
                return status.ShardMemoryBytes;
        }

        return null;
    }

    /// <summary>
    /// Asks the controller whether a map is its newest. A node's map may come from an old snapshot, or from a node
    /// that was cut off. The shards of a node share one question.
    /// </summary>
    public async Task<bool> IsNewestAsync(ShardMap map)
    {
        if (_reading is not { IsCompleted: false })
            _reading = ReadMapAsync();
        return (await _reading)?.Version == map.Version;
    }

    /// <summary>Writes the map of <see cref="ShardPlacement.TakeBack"/>, unless another change comes first.</summary>
    public async Task TakeMoveBackAsync(int shard, Configuration members, int node, string lack)
    {
        await using var controller = OpenController();
        var bytes = await RetryAsync(() => controller.GetAsync(ShardMap.Key));
        if (ShardPlacement.TakeBack(ShardMap.Decode(bytes!.Value)!, shard, members, node, lack) is not { } next)
            return;
        if ((await controller.CompareAndSwapAsync(ShardMap.Key, bytes, next.Encode())).Swapped)
            LogTakenBack(host.Node.Platform.Logging.CreateLogger("RaftKv.Shards"), next.Refusals![^1]);
    }

    /// <summary>Writes a value of the controller, unless another change comes first.</summary>
    public async Task SwapAsync(KvKey key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value)
    {
        await using var controller = OpenController();
        await RetryAsync(() => controller.CompareAndSwapAsync(key, expected, value));
    }

    [LoggerMessage(LogLevel.Warning, "{Refusal}")]
    private static partial void LogTakenBack(ILogger logger, string refusal);

    private Clerk OpenController() => clerk.For(ShardMap.ControllerOf(clerk.Group));

    private async Task<ShardMap?> ReadMapAsync()
    {
        await using var controller = OpenController();
        var bytes = await RetryAsync(() => controller.GetAsync(ShardMap.Key));
        return bytes is { } json ? ShardMap.Decode(json) : null;
    }

    /// <summary>
    /// Repeats the call of a new Clerk while the map stays the same. Its connections may take longer to open than one
    /// call waits, and the next Clerk would begin them again.
    /// </summary>
    private async Task<T> RetryAsync<T>(Func<ValueTask<T>> call)
    {
        const int MostCalls = 8;
        var version = host.Map?.Version;
        for (var calls = 1; ; calls++)
        {
            try
            {
                return await call();
            }
            catch (ClerkUnavailableException)
                when (calls < MostCalls && !host.IsStopped && host.Map?.Version == version)
            {
                // The Clerk has paused between its attempts.
            }
        }
    }
}
