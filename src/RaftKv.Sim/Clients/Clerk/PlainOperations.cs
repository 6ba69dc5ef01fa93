using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Reads and writes a few keys in ways that the checker knows. Every written value is unique, so that a read identifies
/// the write that it saw.
/// </summary>
internal sealed class PlainOperations(SimCluster cluster, SeedConfiguration configuration)
{
    /// <summary>Some values fill several disk sectors, because a power loss can lose some and keep others.</summary>
    private const int LongValueBytes = 1200;

    private readonly WorkloadSettings _settings = configuration.Workload;

    /// <summary>The highest revision that a stale read has got from each incarnation of a server.</summary>
    private readonly Dictionary<KvServer, long> _shown = [];

    public Task PutAsync(Job job)
    {
        var width = job.Draw.InPercent(_settings.LongValuePercent) ? LongValueBytes : 0;
        return job.ExecuteAsync(KvRequest.Put(Key(job), Value(job, width)));
    }

    public Task AppendAsync(Job job) => job.ExecuteAsync(KvRequest.Append(Key(job), Value(job)));

    public Task DeleteAsync(Job job) => job.ExecuteAsync(KvRequest.Delete(Key(job)));

    public Task SwapAsync(Job job)
    {
        var key = Key(job);
        return job.ExecuteAsync(KvRequest.CompareAndSwap(key, job.Draw.Expected(key), Value(job)));
    }

    /// <summary>Reads a key. It gives up on named servers, which may have left the group.</summary>
    public Task GetAsync(Job job)
    {
        if (job.Draw.InPercent(_settings.LogReadPercent))
            return ReadAsync(job, new ReadOptions { Consistency = ReadConsistency.Log });
        if (job.Draw.InPercent(_settings.StaleReadPercent) && !job.Store.IsSharded)
            return ReadStaleAsync(job);
        var options = new ReadOptions { Consistency = job.Draw.Any(ReadConsistency.ReadIndex, ReadConsistency.Lease) };
        if (!job.Draw.InPercent(_settings.AnyServerPercent))
            return ReadAsync(job, options);
        if (!configuration.HasFixedMembers())
            job.Cancellation.CancelAfter(configuration.ElectionTimeout * 10);
        return ReadAsync(job, options with { Servers = job.Client.Servers });
    }

    public Task<KvResult> ReadAsync(Job job, ReadOptions options) =>
        KeyOperations.ReadAsync(job, KvRequest.Get(Key(job)), options);

    public Task ScanAsync(Job job)
    {
        var range = new KvScan { Prefix = "k", From = Key(job), Limit = job.Draw.Below(4) };
        if (job.Draw.OneIn(2))
            range = range with { To = $"k{_settings.Keys - 1}" };
        return KeyOperations.ReadPagesAsync(job, range, mostPages: 2);
    }

    public Task TransactAsync(Job job)
    {
        var key = Key(job);
        var other = Key(job);
        var own = new KvCompare(key, job.Draw.Expected(key));
        var foreign = new KvCompare(other, job.Draw.Expected(other));
        var conditions = job.Draw.Any<KvCompare[]>([own, foreign], [foreign, own], [own]);
        KvRequest[] then = [KvRequest.Put(key, Value(job)), KvRequest.Append(other, Value(job)), KvRequest.Get(key)];
        var otherwise = job.Draw.Any<KvRequest[]>(
            [KvRequest.Get(key), KvRequest.Get(other)], [KvRequest.Delete(other), KvRequest.Get(key)], []);
        return job.ExecuteAsync(KvRequest.Transact(new KvTransaction(conditions, then, otherwise)));
    }

    /// <summary>Reads the keys one by one. After a scan, the checker could not judge each key by itself.</summary>
    public async Task ReadAllAsync(Job job)
    {
        await job.ExecuteAsync(KvRequest.Get("fresh"));
        for (var key = 0; key < _settings.Keys; key++)
            await job.ExecuteAsync(KvRequest.Get($"k{key}"));
    }

    private static ReadOnlyMemory<byte> Value(Job job, int width = 0) =>
        Encoding.UTF8.GetBytes(job.Draw.UniqueText().PadRight(width));

    private KvKey Key(Job job) => $"k{job.Draw.Below(_settings.Keys)}";

    private async Task ReadStaleAsync(Job job)
    {
        job.AsksOneServer = true;
        var address = job.Draw.Any([.. job.Client.Servers]);
        var (position, host) = cluster.Hosts.Index().First(each => each.Item.Name == address);
        // A side group also restarts while its process goes on.
        var incarnation = cluster.ServersOn(position).FirstOrDefault(server => server.Group == job.Client.Group);
        var generation = host.Generation;
        var floor = incarnation is null ? 0 : _shown.GetValueOrDefault(incarnation);
        job.Cancellation.CancelAfter(configuration.ElectionTimeout * 10);
        var answer = await ReadAsync(job, new ReadOptions { Consistency = ReadConsistency.Stale, Servers = [address] });
        if (incarnation is not { Replica.IsStopped: false } || host.Generation != generation)
            return;
        job.Require(
            answer.Revision >= floor, "stale reads of one server do not go back",
            $"{address} answers from revision {answer.Revision} after revision {floor}");
        _shown[incarnation] = Math.Max(_shown.GetValueOrDefault(incarnation), answer.Revision);
    }
}
