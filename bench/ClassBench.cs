using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Extensions;

namespace RaftKv.Bench;

/// <summary>
/// Compares the commands of a replicated class with the puts of a Clerk, in turns on the same three servers in this
/// process. Then it measures for how long the default snapshot holds a server's loop.
/// </summary>
internal static class ClassBench
{
    private const int FirstPort = 17500;
    private const int Callers = 64;
    private const int Rounds = 5;
    private const int SnapshotEntries = 100_000;

    private static readonly string[] _keys = [.. Enumerable.Range(0, 1000).Select(number => $"key{number}")];
    private static readonly string _value = new('v', 64);

    public static async Task RunAsync(TimeSpan round)
    {
        var directory = Directory.CreateTempSubdirectory("raftkv-class-");
        string[] addresses = [.. Enumerable.Range(1, 3).Select(id => $"127.0.0.1:{FirstPort + id}")];
        IHost[] hosts = [.. Enumerable.Range(1, 3).Select(id => CreateHost(id, addresses, directory.FullName))];
        try
        {
            await Task.WhenAll(hosts.Select(host => host.StartAsync()));
            await using var clerk = RaftKvClient.Connect(string.Join(',', addresses));
            await CompareAsync(clerk, round);
        }
        finally
        {
            Array.ForEach(hosts, host => host.Dispose());
            directory.Delete(recursive: true);
        }

        MeasureSnapshot();
    }

    private static IHost CreateHost(int id, string[] addresses, string directory)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddReplicated<Registers>(new ConfigurationBuilder().AddCommandLine(
        [
            $"Id={id}", "Start=Init", $"DataDirectory={Path.Combine(directory, $"{id}")}",
            .. addresses.Select((address, position) => $"Members:{position + 1}={address}"),
        ]).Build());
        return builder.Build();
    }

    private static async Task CompareAsync(Clerk clerk, TimeSpan round)
    {
        var registers = new ReplicatedClient<Registers>(clerk);
        var ratios = new List<double>();
        // The first round lets the runtime compile.
        for (var number = 0; number <= Rounds; number++)
        {
            var puts = await RateAsync(key => clerk.PutAsync(key, _value).AsTask(), round);
            var calls = await RateAsync(key => registers.CallAsync(r => r.Set(key, _value)), round);
            if (number == 0)
                continue;
            ratios.Add(calls / puts);
            Console.WriteLine($"{puts,8:F0} puts/s {calls,8:F0} calls/s  ratio {calls / puts:F2}");
        }

        Console.WriteLine($"median ratio with {Callers} callers: {ratios.Order().ElementAt(Rounds / 2):F2}");
    }

    private static async Task<double> RateAsync(Func<string, Task> call, TimeSpan duration)
    {
        var count = 0;
        var watch = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(async _ =>
        {
            while (watch.Elapsed < duration)
                await call(_keys[Interlocked.Increment(ref count) % _keys.Length]);
        }));
        return count / watch.Elapsed.TotalSeconds;
    }

    private static void MeasureSnapshot()
    {
        var state = new Registers();
        for (var number = 0; number < SnapshotEntries; number++)
            state.Set($"key{number}", _value);
        var before = Environment.CpuUsage.TotalTime;
        var bytes = 0;
        for (var number = 0; number < Rounds; number++)
            bytes = new ClassSerializer().Serialize(state, typeof(Registers)).Length;
        var each = (Environment.CpuUsage.TotalTime - before) / Rounds;
        Console.WriteLine($"snapshot of {SnapshotEntries} entries: {bytes} bytes, {each.TotalMilliseconds:F0} CPU ms");
    }

    private sealed class Registers
    {
        private readonly Dictionary<string, string> _values = [];
        private long _revision;

        public long Set(string key, string value)
        {
            _values[key] = value;
            return ++_revision;
        }
    }
}
