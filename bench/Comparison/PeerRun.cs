using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>Starts the servers of one system, and measures them once.</summary>
internal sealed class PeerRun(Peer peer) : IAsyncDisposable
{
    private const int Callers = 64;
    private static readonly TimeSpan _duration = TimeSpan.FromSeconds(3);

    private readonly LoopbackCluster _servers = new(3);
    private IPeerClient? _client;

    public LoopbackCluster Servers => _servers;

    private IPeerClient Client => _client!;

    /// <param name="parts">What to measure after the start.</param>
    /// <param name="operations">The operations of the callers: put, get or both.</param>
    public async IAsyncEnumerable<Row> MeasureAsync(string[] parts, string[] operations)
    {
        await peer.PrepareAsync(_servers);
        var started = Stopwatch.GetTimestamp();
        peer.Start(_servers);
        await ConnectAsync();
        await NextPutAsync();
        yield return new("ms from start to first put", Stopwatch.GetElapsedTime(started).TotalMilliseconds);

        // A Clerk finds the leader by itself. A client of etcd stays with its member, whose role decides the figures.
        var etcd = Client as EtcdCallers;
        var leader = peer.Replicates ? await _servers.FindLeaderAsync() : 0;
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
            _servers.Members[leader].Process.Pause();
            yield return new("ms from SIGSTOP to the next put", await NextPutAsync());
            _servers.Members[leader].Process.Resume();
            leader = await PrepareFailoverAsync();
            var killed = Stopwatch.GetTimestamp();
            _servers.Members[leader].Process.Kill();
            await NextPutAsync();
            yield return new("ms from kill -9 to the next put", Stopwatch.GetElapsedTime(killed).TotalMilliseconds);
        }

        if (etcd is null)
            yield break;
        await DisposeAsync();
        if (parts.Contains("kubernetes"))
        {
            await using var fresh = new PeerRun(peer);
            foreach (var row in await fresh.ServeKubernetesAsync())
                yield return row;
        }

        if (parts.Contains("narrow"))
        {
            await using var fresh = new PeerRun(peer);
            yield return await fresh.FillNarrowLinkAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_client is { } client)
            await client.DisposeAsync();
        _client = null;
        _servers.Dispose();
    }

    /// <summary>Starts the servers, and returns a client of their leader.</summary>
    public async Task<IPeerClient> StartAsync()
    {
        await peer.PrepareAsync(_servers);
        peer.Start(_servers);
        await ConnectAsync();
        await NextPutAsync();
        (Client as EtcdCallers)?.Server = await _servers.FindLeaderAsync();
        return Client;
    }

    public async Task<EtcdCallers> StartWithEtcdApiAsync() => (EtcdCallers)await StartAsync();

    private async Task<Row[]> ServeKubernetesAsync()
    {
        var client = await StartWithEtcdApiAsync();
        client.Server = (await _servers.FindLeaderAsync() + 1) % 3;
        return await new KubernetesLoad(client).MeasureAsync(_servers, _duration);
    }

    private async Task<Row> FillNarrowLinkAsync()
    {
        using var link = new NarrowLink(bitsPerSecond: 100e6);
        foreach (var member in _servers.Members)
            member.ProxyPort = link.Forward(member.PeerPort);
        var client = await StartWithEtcdApiAsync();
        var value = new byte[1_000_000];
        var served = 0;
        var clock = Stopwatch.StartNew();
        await Load.RunAsync(PutAsync, callers: 8, 3 * _duration);
        return new("puts/s of 1 MB, 8 callers, members share 100 Mbit/s", served / clock.Elapsed.TotalSeconds);

        async Task PutAsync(int caller)
        {
            try
            {
                await client.PutAsync(caller, value);
                Interlocked.Increment(ref served);
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
            {
                // Only acknowledged puts count.
            }
        }
    }

    private Task<double[]> LoadAsync(string what, int callers, TimeSpan duration) => Load.MeasureAsync(
        _servers, what == "put" ? caller => Client.PutAsync(caller, Load.Value) : Client.GetAsync, callers, duration);

    private async Task ConnectAsync()
    {
        while (_client is null)
        {
            try
            {
                _client = peer.Connect(_servers.Members, Callers);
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
        var leader = await _servers.FindLeaderAsync();
        (Client as EtcdCallers)?.Server = (leader + 1) % 3;
        await NextPutAsync();
        return leader;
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
