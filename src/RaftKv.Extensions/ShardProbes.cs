using System.Globalization;
using System.Runtime.CompilerServices;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>
/// The reads by which health checks find out which shards answer. A read outlasts its check, so that it can get past a
/// node that hangs. Each shard has at most one.
/// </summary>
internal sealed class ShardProbes
{
    /// <summary>A check reads this many shards in turn, and at most as many that have not answered before.</summary>
    private const int ShardsInTurn = 64;

    // The framework creates a new object for each check.
    private static readonly ConditionalWeakTable<Clerk, ShardProbes> _ofClerks = [];

    private readonly Lock _lock = new();
    private readonly Clerk _clerk;
    private readonly KvKey?[] _keys;
    private readonly Task<string?>?[] _reads;
    private int _next;

    private ShardProbes(Clerk clerk, int shards)
    {
        _clerk = clerk;
        _reads = new Task<string?>?[shards];
        _keys = new KvKey?[shards];
        var found = 0;
        for (var number = 0; found < shards; number++)
        {
            KvKey key = string.Create(CultureInfo.InvariantCulture, $"health{number}");
            var index = ShardMap.ShardOf(key, shards) - 1;
            found += _keys[index] is null ? 1 : 0;
            _keys[index] ??= key;
        }
    }

    /// <summary>The probes of a Clerk. Its store may be made again with another number of shards.</summary>
    public static ShardProbes Of(Clerk clerk, int shards)
    {
        if (!_ofClerks.TryGetValue(clerk, out var probes) || probes._reads.Length != shards)
            _ofClerks.AddOrUpdate(clerk, probes = new ShardProbes(clerk, shards));
        return probes;
    }

    /// <summary>Whether a read has ended, and its shard has answered.</summary>
    public static bool HasAnswered(Task<string?> read) => read is { IsCompletedSuccessfully: true, Result: null };

    /// <summary>Begins the reads of one check.</summary>
    /// <returns>The shards in order, each with its read. That returns its problem, or <see langword="null"/>.</returns>
    public (int Shard, Task<string?> Read)[] Begin(TimeSpan timeout)
    {
        lock (_lock)
        {
            var all = Enumerable.Range(0, _reads.Length);
            var suspects = all.Where(index => _reads[index] is { } read && !HasAnswered(read)).Take(ShardsInTurn);
            var inTurn = all.Take(ShardsInTurn).Select(step => (_next + step) % _reads.Length);
            int[] chosen = [.. suspects.Union(inTurn).Order()];
            _next = (_next + ShardsInTurn) % _reads.Length;
            foreach (var index in chosen.Where(index => _reads[index] is not { IsCompleted: false }))
                _reads[index] = ReadAsync(_keys[index]!, timeout);
            return [.. chosen.Select(index => (index + 1, _reads[index]!))];
        }
    }

    private async Task<string?> ReadAsync(KvKey key, TimeSpan timeout)
    {
        try
        {
            await _clerk.ReadAsync(KvRequest.Get(key), new ReadOptions { Timeout = timeout }).OnLoopOrPool();
            return null;
        }
        catch (Exception failure) when (failure is ClerkException or ObjectDisposedException)
        {
            return failure.Message;
        }
    }
}
