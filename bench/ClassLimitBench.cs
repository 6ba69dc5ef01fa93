using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Extensions;

namespace RaftKv.Bench;

/// <summary>
/// Runs a class with a large state on three processes, each with default options and the heap of a container of 1 GiB.
/// It counts the elections and the failed calls during ten snapshots. Then it adds a caller whose calls all throw.
/// </summary>
internal static class ClassLimitBench
{
    private const string ServerVariable = "CLASS_BENCH_SERVER";
    private const int FirstPort = 17510;
    private const int Snapshots = 10;
    private const int Callers = 16;
    private const int RowsPerCall = 1000;
    private const int CallsPerMegabyte = 12;

    /// <summary>A snapshot or a comparison holds all callers for two seconds, and would decide a short round.</summary>
    private const int SecondsPerRate = 10;

    private static readonly string[] _addresses =
        [.. Enumerable.Range(1, 3).Select(id => $"127.0.0.1:{FirstPort + id}")];

    public static async Task RunAsync(int megabytes)
    {
        if (Environment.GetEnvironmentVariable(ServerVariable) is { } own)
        {
            await ServeAsync(own);
            return;
        }

        var directory = Directory.CreateTempSubdirectory("raftkv-class-").FullName;
        Process[] servers = [.. Enumerable.Range(1, 3).Select(id => StartServer(Path.Combine(directory, $"{id}")))];
        try
        {
            await using var clerk = RaftKvClient.Connect(string.Join(',', _addresses));
            var table = new ReplicatedClient<Table>(clerk);
            for (var call = 0; call < megabytes * CallsPerMegabyte; call++)
                await table.CallAsync(t => t.Fill());
            var term = await TermAsync(clerk);
            await TakeSnapshotsAsync(table, new DirectoryInfo(Path.Combine(directory, "1")));
            Console.WriteLine($"{await TermAsync(clerk) - term} elections");
            for (var round = 0; round < 3; round++)
            {
                var alone = await RateAsync(table, hasThrower: false);
                var beside = await RateAsync(table, hasThrower: true);
                Console.WriteLine($"{alone:F0} calls/s, and {beside / alone:F2} of that beside a caller that throws");
            }

            foreach (var server in servers)
                Console.WriteLine(
                    server.HasExited ? "a server has ended" : $"peak: {server.PeakWorkingSet64 >> 20} MiB");
        }
        finally
        {
            Array.ForEach(servers, server => server.Kill());
            Array.ForEach(servers, server => server.WaitForExit());
            Directory.Delete(directory, recursive: true);
        }
    }

    private static Process StartServer(string directory) => Process.Start(
        new ProcessStartInfo("dotnet", [typeof(Table).Assembly.Location, "class-limit"])
        {
            // A user's program has the runtime's own budgets.
            Environment =
            {
                [ServerVariable] = directory,
                ["DOTNET_GCHeapHardLimit"] = $"{768 << 20:x}",
                ["DOTNET_GCGen0MaxBudget"] = "0",
            },
        })!;

    private static async Task ServeAsync(string directory)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddReplicated<Table>(new ConfigurationBuilder().AddCommandLine(
        [
            $"Id={Path.GetFileName(directory)}", "Start=Init", $"DataDirectory={directory}",
            .. _addresses.Select((address, position) => $"Members:{position + 1}={address}"),
        ]).Build());
        await builder.Build().RunAsync();
    }

    private static async Task<long> TermAsync(Clerk clerk) => (await clerk.GetStatusAsync(_addresses[0])).Term.Value;

    /// <summary>Long arguments make the log grow, so that snapshots become due.</summary>
    private static async Task TakeSnapshotsAsync(ReplicatedClient<Table> table, DirectoryInfo data)
    {
        var note = new string('n', 200_000);
        var seen = new HashSet<string>();
        var (failed, longest, bytes) = (0, TimeSpan.Zero, 0L);
        while (seen.Count <= Snapshots && failed < Snapshots)
        {
            var watch = Stopwatch.StartNew();
            try
            {
                await table.CallAsync(t => t.Count(note));
            }
            catch (ClerkException)
            {
                failed++;
            }

            longest = watch.Elapsed > longest ? watch.Elapsed : longest;
            if (data.GetFiles("snapshot-*").Where(file => file.Extension == "").MaxBy(file => file.Name) is { } newest
                && seen.Add(newest.Name))
                bytes = newest.Length;
        }

        Console.WriteLine(
            $"{seen.Count - 1} snapshots of {bytes / 1e6:F0} MB: {failed} failed, longest {longest.TotalSeconds:F1} s");
    }

    private static async Task<double> RateAsync(ReplicatedClient<Table> table, bool hasThrower)
    {
        var count = 0;
        var watch = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, Callers + (hasThrower ? 1 : 0)).Select(async caller =>
        {
            var note = caller < Callers ? "n" : "";
            while (watch.Elapsed.TotalSeconds < SecondsPerRate)
            {
                try
                {
                    await table.CallAsync(t => t.Count(note));
                    Interlocked.Increment(ref count);
                }
                catch (MethodFailedException)
                {
                    // The rate is that of the others.
                }
            }
        }));
        return count / watch.Elapsed.TotalSeconds;
    }

    private sealed record Row(int Id, string Text, decimal Price);

    [ClassVersion(1)]
    private sealed class Table
    {
        private readonly Dictionary<int, Row> _rows = [];
        private long _sum;

        public long Count(string note) => _sum += note[0];

        public void Fill()
        {
            foreach (var id in Enumerable.Range(_rows.Count, RowsPerCall))
                _rows[id] = new Row(id, $"the text of the row with number {id}", id / 4m);
        }
    }
}
