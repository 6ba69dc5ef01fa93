namespace RaftKv.Client;

/// <summary>
/// The rule by which the id of a lease names its shard. It leaves the lowest bit free, because the cache uses that.
/// </summary>
internal static class ShardLeases
{
    /// <summary>Finds the shard of a lease, from 1 to the number of shards.</summary>
    public static int ShardOf(long id, int shards) => 1 + (int)((id >>> 1) % shards);

    /// <summary>Makes a positive id that belongs to a shard.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="shards">The number of shards.</param>
    /// <param name="bits">A random number or a hash.</param>
    /// <param name="isOdd">The lowest bit of the id.</param>
    public static long IdIn(int shard, int shards, ulong bits, bool isOdd)
    {
        var rounds = (long.MaxValue >> 1) / shards;
        var round = 1 + (long)(bits % (ulong)(rounds - 1));
        var upperBits = (round * shards) + shard - 1;
        return (upperBits << 1) + (isOdd ? 1 : 0);
    }
}
