using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Operator;

/// <summary>
/// The clients that work while the operator does. They know the addresses of all machines, and keep their sessions,
/// locks and watches across restores. Each answer is compared with the answers that came before its request.
/// </summary>
internal sealed class SiteClients
{
    private const int MostPending = 3;
    private const string Watched = "k0";

    private readonly Site _site;
    private readonly List<Client> _clients = [];
    private readonly List<RepeatedOperation> _operations = [];
    private Dictionary<int, long> _revisions = [];
    private Dictionary<KvKey, long> _written = [];
    private long _token;
    private int _values;

    public SiteClients(Site site)
    {
        _site = site;
        var (world, workload) = (site.World, site.Configuration.Workload);
        for (var number = 1; number <= workload.Clerks; number++)
        {
            var client = new Client();
            client.Host = world.AddNode($"c{number}", platform => Boot(client, platform));
            _clients.Add(client);
            Repeat(client, "write", workload.ThinkTime, WriteAsync);
            Repeat(client, "read", workload.ThinkTime * 2, ReadAsync);
            Repeat(client, "lease or lock", workload.ThinkTime * 4, LeaseAsync);
        }

        _operations.Add(new RepeatedOperation(
            world, _operations.Count + 1, "readyz", site.Health.Host, TimeSpan.FromMilliseconds(500),
            (_, choose) => site.Machines[choose.Choose("node", site.Machines.Count)] is var machine
                && site.Cluster.Nodes.Contains(machine) && machine != site.Lent && !IsQuiet
                    ? site.Health.ProbeAsync(machine)
                    : Task.CompletedTask));
    }

    public int Operations { get; private set; }

    /// <summary>Whether nobody but the operator asks for health. A node remembers its answer for a second.</summary>
    public bool IsQuiet { get; set; }

    private bool HasHistory => _site.Cluster.Groups[^1].HasHistory;

    public void Start()
    {
        Restart();
        _operations.ForEach(operation => operation.Start());
    }

    /// <summary>Gives the clients the present addresses: all, except that of another cluster.</summary>
    public void Restart()
    {
        foreach (var client in _clients)
        {
            client.Host.Crash(isPowerLoss: false);
            client.Host.Start();
        }
    }

    /// <summary>Tells the checks that the cluster is gone, and that its last writes may be lost.</summary>
    /// <param name="keepsRevisions">False if the operator lets revisions occur again. Then the clients restart.</param>
    public void LoseWrites(bool keepsRevisions)
    {
        _written = [];
        if (keepsRevisions)
            return;
        (_revisions, _token) = ([], 0);
        Restart();
    }

    /// <summary>Ends the operations. Then each client must be able to write, and one reads all keys.</summary>
    public void Finish()
    {
        _operations.ForEach(operation => operation.Stop());
        foreach (var client in _clients)
            Insist(client, clerk => PutAsync(clerk, Watched, 0));
        for (var key = 0; key < _site.Configuration.Workload.Keys; key++)
            Insist(_clients[0], clerk => GetAsync(clerk, $"k{key}"));
        Insist(_clients[0], clerk => GetAsync(clerk, "a"));
    }

    private void Insist(Client client, Func<Clerk, Task> operation) =>
        _site.Insist($"an operation of {client.Host}", () =>
        {
            Task? running = null;
            client.Host.Post(() => running = operation(client.Clerk));
            _site.World.Await($"an operation of {client.Host}", () => running is { IsCompleted: true });
            if (running!.Exception?.InnerException is ClerkException failure)
                _site.LastProblem = failure.Message;
            else
                running.GetAwaiter().GetResult();
            return running.IsCompletedSuccessfully;
        });

    private void Boot(Client client, NodePlatform platform)
    {
        string[] endpoints = [.. _site.Machines.Where(one => one != _site.Lent).Select(one => one.Address)];
        (client.Clerk, client.Pending) = (_site.NewClerk(platform, endpoints), 0);
        if (client == _clients[0])
            WatchAsync(client.Clerk, platform.Time);
    }

    private void Repeat(Client client, string name, TimeSpan interval, Func<Clerk, IDecisions, Task> operation) =>
        _operations.Add(new RepeatedOperation(
            _site.World, _operations.Count + 1, name, client.Host, interval, async (_, choose) =>
            {
                if (client.Pending >= MostPending)
                    return;
                (client.Pending, Operations) = (client.Pending + 1, Operations + 1);
                try
                {
                    await operation(client.Clerk, choose);
                }
                catch (ClerkException)
                {
                    // The cluster is down, or has lost the session or the lease.
                }

                client.Pending--;
            }));

    private Task WriteAsync(Clerk clerk, IDecisions choose) => choose.Choose("write", 10) switch
    {
        < 2 => RunAsync(clerk, KvRequest.Append("a", NextValue(0))),
        2 => RunAsync(clerk, KvRequest.Delete($"t{choose.Choose("key", 3)}")),
        3 => RunAsync(clerk, KvRequest.Put($"t{choose.Choose("key", 3)}", NextValue(0))),
        // Only this kind of request has a format that depends on the releases of all members.
        4 when _site.Cluster.Shards == 0 && HasHistory =>
            RunAsync(clerk, KvRequest.DeleteRange(KvScan.Of("t0")) with { IsOfEtcd = true }),
        5 => PutAsync(clerk, Watched, 0),
        _ => PutAsync(clerk, AnyKey(choose), choose.Choose("long", 8) == 0 ? 600 : 0),
    };

    private Task ReadAsync(Clerk clerk, IDecisions choose) =>
        GetAsync(clerk, choose.Choose("read", 4) == 0 ? "a" : AnyKey(choose));

    private async Task LeaseAsync(Clerk clerk, IDecisions choose)
    {
        if (_site.Cluster.Shards > 0 || !HasHistory)
            return;
        var time = _site.ElectionTimeout * Swarm.Pick(choose, "time to live", 3, 10, 100);
        if (Swarm.Often(choose, "lease"))
        {
            var lease = await clerk.GrantLeaseAsync(time);
            await RunAsync(clerk, KvRequest.Put($"t{choose.Choose("key", 3)}", NextValue(0)) with { Lease = lease.Id });
            return;
        }

        await using var held = await clerk.TryLockAsync("lock", _site.ElectionTimeout, _site.ElectionTimeout * 4);
        if (held is not { IsHeld: true })
            return;
        Promise.Revisions.Require(held.Token > _token, $"a lock has the token {held.Token} after {_token}");
        _token = held.Token;
        await Task.Delay(choose.Between("work", TimeSpan.Zero, _site.ElectionTimeout), clerk.Time);
    }

    private async Task PutAsync(Clerk clerk, KvKey key, int width)
    {
        var written = _written;
        var revision = (await RunAsync(clerk, KvRequest.Put(key, NextValue(width)))).Revision;
        written[key] = Math.Max(written.GetValueOrDefault(key), revision);
    }

    private async Task GetAsync(Clerk clerk, KvKey key)
    {
        var (written, least) = (_written, _written.GetValueOrDefault(key));
        var items = (await RunAsync(clerk, KvRequest.Scan(KvScan.Of(key)))).Page!.Items;
        // Keys have no revisions until the store keeps history.
        var isOlder = items is not [var item] || (item.ModRevision > 0 && item.ModRevision < least);
        if (written == _written && least > 0 && isOlder)
            throw Promise.Writes.Broken($"{key} was written at revision {least}, but a later read does not find that");
        var parts = items is [var found] ? Encoding.UTF8.GetString(found.Value.Span).Split(';') : [];
        if (parts.Distinct().Count() < parts.Length)
            throw Promise.Writes.Broken($"{key} has an append twice: {string.Join(';', parts)}");
    }

    private async Task<KvResult> RunAsync(Clerk clerk, KvRequest request)
    {
        var shards = _site.Cluster.Shards;
        var shard = shards == 0 ? 0 : ShardMap.ShardOf(request.Range?.From ?? request.Key, shards);
        var (revisions, seen) = (_revisions, _revisions.GetValueOrDefault(shard));
        var result = await clerk.ExecuteAsync(request);
        if (result.Revision < (request.Operation is KvOperation.Put or KvOperation.Append ? seen + 1 : seen))
            throw Promise.Revisions.Broken($"{request} has revision {result.Revision}, after an answer with {seen}");
        revisions[shard] = Math.Max(revisions.GetValueOrDefault(shard), result.Revision);
        return result;
    }

    /// <summary>Follows one key. Each change must begin where the last one has ended.</summary>
    private async void WatchAsync(Clerk clerk, TimeProvider time)
    {
        var (range, last, next) = (KvScan.Of(Watched), 0L, 0L);
        while (true)
        {
            await Task.Delay(_site.ElectionTimeout, time);
            try
            {
                if (next == 0 && HasHistory)
                {
                    var page = await clerk.ScanAsync(range);
                    (last, next) = (page.Items is [var item] ? item.Version : 0, page.Revision + 1);
                }

                if (next == 0)
                    continue;
                await foreach (var change in clerk.WatchAsync(range, next))
                {
                    if (change.Item.Version != last + 1 && last > 0)
                        throw Promise.Watch.Broken($"version {change.Item.Version} of {Watched} follows {last}");
                    (last, next) = (change.Item.Version, change.Revision + 1);
                }
            }
            catch (ClerkException failure)
            {
                next = failure is KvRejectedException { Refusal.Reason: KvReason.Compacted } ? 0 : next;
            }
        }
    }

    private string AnyKey(IDecisions choose) => $"k{choose.Choose("key", _site.Configuration.Workload.Keys)}";

    private byte[] NextValue(int width) => Encoding.UTF8.GetBytes($"{++_values}".PadRight(width) + ";");

    private sealed class Client
    {
        public SimNode Host { get; set; } = null!;

        public Clerk Clerk { get; set; } = null!;

        public int Pending { get; set; }
    }
}
