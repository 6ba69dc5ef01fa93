using System.Diagnostics;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Measures puts and gets of one long value. The servers of all systems run at the same time, and get their load in
/// short turns, because the machine's speed swings within seconds.
/// </summary>
/// <param name="kilobytes">The length of the value.</param>
/// <param name="callers">The number of callers.</param>
internal sealed class LongValueRun(int kilobytes, int callers)
{
    /// <summary>A member of RaftKv takes a snapshot after each 64 MiB, so the puts meet at least three.</summary>
    private const long LeastPutBytes = 224L << 20;

    private const int TurnsOfGets = 4;

    private static readonly TimeSpan _turnOfPuts = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan _turnOfGets = TimeSpan.FromSeconds(0.4);

    private readonly byte[] _value = new byte[kilobytes << 10];

    /// <param name="peers">The systems. They must serve the etcd API.</param>
    /// <param name="operations">The operations of the callers: put, get or both.</param>
    public async Task<List<(string Peer, Row Row)>> MeasureAsync(Peer[] peers, string[] operations)
    {
        PeerRun[] runs = [.. peers.Select(peer => new PeerRun(peer))];
        try
        {
            var clients = new List<EtcdCallers>();
            foreach (var run in runs)
                clients.Add(await StartAsync(run));
            var rows = new List<(string, Row)>();
            foreach (var what in operations)
            {
                Tally[] tallies = [.. runs.Zip(clients, (run, client) => new Tally(run, client))];
                await (what == "put" ? PutAsync(tallies) : GetAsync(tallies));
                var name = $"{what} of {kilobytes} KB, {callers} callers";
                rows.AddRange(peers.Zip(tallies, (peer, tally) => (peer.Name, new Row(name, tally.Numbers()))));
            }

            return rows;
        }
        finally
        {
            foreach (var run in runs)
                await run.DisposeAsync();
        }
    }

    private async Task<EtcdCallers> StartAsync(PeerRun run)
    {
        var client = await run.StartWithEtcdApiAsync();
        await Load.RunAsync(caller => client.PutAsync(caller, _value), callers, _turnOfGets);
        return client;
    }

    private async Task PutAsync(Tally[] tallies)
    {
        while (tallies.Any(tally => (long)tally.Calls * _value.Length < LeastPutBytes))
        {
            foreach (var tally in tallies)
                await tally.TakeTurnAsync(caller => tally.Client.PutAsync(caller, _value), callers, _turnOfPuts);
        }
    }

    private async Task GetAsync(Tally[] tallies)
    {
        for (var turn = 0; turn < TurnsOfGets; turn++)
        {
            foreach (var tally in tallies)
                await tally.TakeTurnAsync(tally.Client.GetAsync, callers, _turnOfGets);
        }
    }

    /// <summary>The turns of one system. Its servers' CPU time includes what they finish between the turns.</summary>
    private sealed class Tally(PeerRun run, EtcdCallers client)
    {
        private readonly TimeSpan _earlierServerCpu = run.Servers.Cpu;
        private readonly List<double> _times = [];
        private TimeSpan _elapsed;
        private TimeSpan _clientCpu;

        public EtcdCallers Client => client;

        public int Calls => _times.Count;

        public async Task TakeTurnAsync(Func<int, Task> operate, int callers, TimeSpan duration)
        {
            var began = Stopwatch.GetTimestamp();
            var cpu = Environment.CpuUsage.TotalTime;
            _times.AddRange(await Load.RunAsync(operate, callers, duration));
            _clientCpu += Environment.CpuUsage.TotalTime - cpu;
            _elapsed += Stopwatch.GetElapsedTime(began);
        }

        public double[] Numbers() =>
            Load.Summarize([.. _times.Order()], _elapsed, run.Servers.Cpu - _earlierServerCpu, _clientCpu);
    }
}
