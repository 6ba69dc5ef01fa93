using System.Diagnostics;
using RaftKv.Client;

namespace RaftKv.Bench.Comparison;

/// <summary>Starts the servers of one system, and measures them once.</summary>
internal sealed class PeerRun(Peer peer) : IAsyncDisposable
{
    private const int Callers = 64;
    private static readonly TimeSpan _duration = TimeSpan.FromSeconds(3);

    private readonly ServerGroup _servers = new();
    private readonly int[] _ports = ServerGroup.FreePorts(9);
    private IPeerClient? _client;

    private IPeerClient Client => _client!;

    /// <param name="parts">What to measure after the start.</param>
    /// <param name="operations">The operations of the callers: put, get or both.</param>
    public async IAsyncEnumerable<Row> MeasureAsync(string[] parts, string[] operations)
    {
        await peer.PrepareAsync(_servers, _ports);
        var started = Stopwatch.GetTimestamp();
        peer.Start(_servers, _ports);
        await ConnectAsync();
        await NextPutAsync();
        yield return new("ms from start to first put", Stopwatch.GetElapsedTime(started).TotalMilliseconds);

        // A Clerk finds the leader by itself. A client of etcd stays with its member, whose role decides the figures.
        var etcd = Client as EtcdCallers;
        var leader = peer.Replicates ? await FindLeaderAsync() : 0;
        etcd?.Server = leader;
        foreach (var what in operations)
        {
            if (parts.Contains("leader"))
                yield return new($"{what}, {Callers} callers", await LoadAsync(what, Callers, _duration));
            if (parts.Contains("single"))
                yield return new($"{what}, 1 caller", await LoadAsync(what, 1, _duration / 3));
        }

        etcd?.Server = (leader + 1) % 3;
        foreach (var what in parts.Contains("follower") && etcd is not null ? operations : [])
            yield return new($"{what}, {Callers} callers at a follower", await LoadAsync(what, Callers, _duration / 2));

        if (parts.Contains("failover") && peer.Replicates)
        {
            leader = await PrepareFailoverAsync();
            _servers.Signal(leader, "STOP");
            yield return new("ms from SIGSTOP to the next put", await NextPutAsync());
            _servers.Signal(leader, "CONT");
            leader = await PrepareFailoverAsync();
            var killed = Stopwatch.GetTimestamp();
            _servers.Kill(leader);
            await NextPutAsync();
            yield return new("ms from kill -9 to the next put", Stopwatch.GetElapsedTime(killed).TotalMilliseconds);
        }

        if (!parts.Contains("kubernetes") || etcd is null)
            yield break;
        await using var fresh = new PeerRun(peer);
        await DisposeAsync();
        foreach (var row in await fresh.ServeKubernetesAsync())
            yield return row;
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is { } client)
            await client.DisposeAsync();
        _client = null;
        _servers.Dispose();
    }

    private async Task<Row[]> ServeKubernetesAsync()
    {
        await peer.PrepareAsync(_servers, _ports);
        peer.Start(_servers, _ports);
        await ConnectAsync();
        await NextPutAsync();
        var client = (EtcdCallers)Client;
        client.Server = (await FindLeaderAsync() + 1) % 3;
        return await new KubernetesLoad(client).MeasureAsync(_servers, _duration);
    }

    private Task<double[]> LoadAsync(string what, int callers, TimeSpan duration) => Load.MeasureAsync(
        _servers, what == "put" ? caller => Client.PutAsync(caller, Load.Value) : Client.GetAsync, callers, duration);

    private async Task ConnectAsync()
    {
        while (_client is null)
        {
            try
            {
                _client = peer.Connect(_ports, Callers);
            }
            catch (System.Net.Sockets.SocketException)
            {
                // The server does not listen yet.
                await Task.Delay(10);
            }
        }
    }

    /// <summary>Lets the cluster settle, and moves a client of etcd to a follower.</summary>
    /// <returns>The leader.</returns>
    private async Task<int> PrepareFailoverAsync()
    {
        await Task.Delay(_duration / 3);
        var leader = await FindLeaderAsync();
        (Client as EtcdCallers)?.Server = (leader + 1) % 3;
        await NextPutAsync();
        return leader;
    }

    /// <summary>Waits until all servers answer and exactly one of them leads.</summary>
    private async Task<int> FindLeaderAsync()
    {
        using var http = new HttpClient();
        for (var attempt = 0; attempt < 600; attempt++, await Task.Delay(50))
        {
            try
            {
                // Both systems have this metric.
                var metrics = await Task.WhenAll(
                    _ports[3..6].Select(port => http.GetStringAsync(new Uri($"http://127.0.0.1:{port}/metrics"))));
                if (Enumerable.Range(0, 3).Where(id =>
                    metrics[id].Contains("\netcd_server_is_leader 1\n", StringComparison.Ordinal)).ToArray()
                    is [var leader])
                    return leader;
            }
            catch (HttpRequestException)
            {
                // A server has not started yet.
            }
        }

        throw new TimeoutException($"{peer.Name} has no leader.");
    }

    /// <summary>Begins a put every 10 ms.</summary>
    /// <returns>The time until the first of them succeeds, in milliseconds.</returns>
    private async Task<double> NextPutAsync()
    {
        var began = Stopwatch.GetTimestamp();
        var first = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        // A put that reached a server without a leader may wait for seconds, so each one has its own fate.
        while (!first.Task.IsCompleted)
        {
            _ = TryPutAsync(Client);
            await Task.WhenAny(first.Task, Task.Delay(10));
            if (Stopwatch.GetElapsedTime(began) > TimeSpan.FromMinutes(1))
                throw new TimeoutException($"{peer.Name} takes no put.");
        }

        return Stopwatch.GetElapsedTime(began).TotalMilliseconds;

        async Task TryPutAsync(IPeerClient client)
        {
            try
            {
                await client.PutAsync(0, Load.Value);
                first.TrySetResult();
            }
            catch (Exception failure)
                when (failure is ClerkException or HttpRequestException or TaskCanceledException or IOException)
            {
                // The next put may succeed.
            }
        }
    }
}
