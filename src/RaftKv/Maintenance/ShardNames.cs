namespace RaftKv.Maintenance;

/// <summary>Names shards in messages.</summary>
internal static class ShardNames
{
    /// <summary>Returns "shard 3" or "shards 1, 2, 5-9". The numbers must be in order.</summary>
    public static string Of(IEnumerable<int> shards)
    {
        int[] all = [.. shards];
        var runs = all.Index().GroupBy(each => each.Item - each.Index, each => each.Item)
            .Select(run => run.Count() > 2 ? $"{run.First()}-{run.Last()}" : string.Join(", ", run));
        return all.Length switch
        {
            0 => "no shard",
            1 => $"shard {all[0]}",
            _ => $"shards {string.Join(", ", runs)}",
        };
    }
}
