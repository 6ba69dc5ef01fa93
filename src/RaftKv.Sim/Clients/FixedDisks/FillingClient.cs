using System.Diagnostics.CodeAnalysis;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>A Clerk whose calls wait for their answers, and the keys that the store must have after them.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The Clerk ends with its simulated host.")]
internal sealed class FillingClient
{
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly SimNode _host;
    private readonly SortedSet<int> _keys = [];
    private Clerk? _clerk;
    private int _knownMachines;

    /// <summary>The earliest refusal of the current requests. A later one may name only the alarm.</summary>
    private KvRefusal? _firstRefusal;

    public FillingClient(SimWorld world, SimCluster cluster)
    {
        _world = world;
        _cluster = cluster;
        _host = world.AddNode("client", _ => { });
        _host.Start();
    }

    /// <summary>The numbers of the keys that exist.</summary>
    public IReadOnlyCollection<int> Keys => _keys;

    /// <summary>The number of requests so far.</summary>
    public int Calls { get; private set; }

    /// <summary>The revision of the last change.</summary>
    public long Revision { get; private set; }

    /// <summary>Puts some keys at the same time.</summary>
    /// <returns>The earliest refusal; null if the store has taken all.</returns>
    public KvRefusal? Put(params int[] keys)
    {
        var value = new byte[FixedDiskSettings.ValueBytes];
        var results = Execute("a write", [.. keys.Select(key => KvRequest.Put(NameOf(key), value))]);
        _keys.UnionWith(keys.Where((_, position) => results[position].Refusal is null));
        return _firstRefusal;
    }

    /// <summary>Overwrites a key with a short value, as a leader election does.</summary>
    /// <returns>The refusal; null if the store has taken the write.</returns>
    public KvRefusal? PutShort(int key)
    {
        var refusal = Execute("a write", KvRequest.Put(NameOf(key), new byte[1]))[0].Refusal;
        if (refusal is null)
            _keys.Add(key);
        return refusal;
    }

    /// <summary>Grants a lease that outlasts the seed, with or without shards.</summary>
    public long GrantLease() =>
        Require("a lease", Clerk.GrantRequestFor(NameOf(0), TimeSpan.FromHours(1)))[0].Leases![0].Id;

    /// <summary>Deletes the keys from one on, with one command or with one for each key.</summary>
    public void DeleteFrom(int first, bool atOnce)
    {
        KvRequest[] deletions = atOnce
            ? [KvRequest.DeleteRange(new KvScan { From = NameOf(first), To = "l" })]
            : [.. _keys.Where(key => key >= first).Select(key => KvRequest.Delete(NameOf(key)))];
        foreach (var some in deletions.Chunk(4))
            Require("a deletion", some);
        _keys.RemoveWhere(key => key >= first);
    }

    /// <summary>Compacts all history, unless the leader has done so.</summary>
    public void Compact()
    {
        if (Execute("a compaction", KvRequest.Compact(Revision))[0].Refusal is { Reason: not KvReason.Compacted } other)
            throw new KvRejectedException($"a compaction is refused: {other}");
    }

    /// <summary>Executes requests at the same time. A refusal fails the run.</summary>
    public KvResult[] Require(string what, params KvRequest[] requests)
    {
        var results = Execute(what, requests);
        return _firstRefusal is { } refusal ? throw new KvRejectedException($"{what} is refused: {refusal}") : results;
    }

    private static string NameOf(int key) => FormattableString.Invariant($"k{key:D4}");

    private KvResult[] Execute(string what, params KvRequest[] requests)
    {
        _firstRefusal = null;
        Task<KvResult[]>? running = null;
        _host.Post(() => running = ExecuteAllAsync(requests));
        _world.Await(what, () => running is { IsCompleted: true });
        Calls += requests.Length;
        return running!.GetAwaiter().GetResult();
    }

    private async Task<KvResult[]> ExecuteAllAsync(KvRequest[] requests)
    {
        var calls = Array.ConvertAll(requests, ExecuteAsync);
        List<KvResult> results = [];
        foreach (var call in calls)
            results.Add(await call);
        return [.. results];
    }

    private async Task<KvResult> ExecuteAsync(KvRequest request)
    {
        try
        {
            var result = await ClerkOfAllMachines().ExecuteAsync(request);
            Revision = Math.Max(Revision, result.Revision);
            return result;
        }
        catch (KvRejectedException rejected) when (rejected.Refusal is { } refusal)
        {
            _firstRefusal ??= refusal;
            return new KvResult(KvStatus.Rejected) { Refusal = refusal };
        }
    }

    /// <summary>The first machines may all have left the cluster, so the Clerk must know the later ones.</summary>
    private Clerk ClerkOfAllMachines()
    {
        if (_clerk is not null && _knownMachines == _cluster.Machines.Count)
            return _clerk;
        _clerk?.Dispose();
        _knownMachines = _cluster.Machines.Count;
        var options = new ClerkOptions
        {
            ClusterId = SimCluster.ClusterId,
            Endpoints = [.. _cluster.Addresses],
            OperationTimeout = Timeout.InfiniteTimeSpan,
        };
        return _clerk = new Clerk(_host.Platform!, options);
    }
}
