using System.Diagnostics;
using System.Globalization;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Measures RaftKv, etcd and Redis in turns on one machine, each with empty servers, so that the machine's other work
/// falls on all of them alike. Prints medians over the rounds.
/// </summary>
internal static class PeerBench
{
    private static readonly string[] _systems = ["clerk", "api", "etcd", "redis"];
    private static readonly string[] _ofSmallStore =
        ["leader", "single", "follower", "failover", "kubernetes", "narrow"];
    private static readonly string[] _ofLargeStore = ["restart", "join"];
    private static readonly string[] _parts =
        [.. _ofSmallStore, .. CrowdRun.Parts, "memory", "long", .. _ofLargeStore, "rolling"];
    private static readonly string[] _operations = ["put", "get"];
    private static readonly LongValueRun[] _longValues = [new(16, callers: 16), new(256, callers: 8)];

    /// <summary>Whether a word names a system, a part of the measurement, an operation or another program.</summary>
    public static bool IsChoice(string word) =>
        _systems.Concat(_parts).Concat(_operations).Contains(word) || IsProgram(word);

    /// <param name="program">The published program of a node. Its build decides how fast it is.</param>
    /// <param name="rounds">How often to measure each system.</param>
    /// <param name="choices">What to measure. If it names nothing of a kind, all of that kind are measured.</param>
    public static async Task RunAsync(string program, int rounds, string[] choices)
    {
        string[] others = [.. choices.Where(IsProgram)];
        Peer[] peers = [.. Chosen(_systems).SelectMany(system => PeersOf(system, program, others))];
        var etcd = await Process.RunAndCaptureTextAsync("etcd", ["--version"]);
        Console.WriteLine(etcd.StandardOutput.Split('\n')[0]);
        var results = new List<(string Peer, Row Row)>();
        for (var round = 0; round < rounds; round++)
        {
            await foreach (var (peer, row) in MeasureAsync(peers, Chosen(_parts), Chosen(_operations)))
            {
                results.Add((peer, row));
                Console.Error.WriteLine($"{peer}\t{row.What}\t{string.Join('\t', row.Numbers.Select(Text))}");
            }
        }

        PrintMedians(results);

        string[] Chosen(string[] all) => all.Intersect(choices).ToArray() is [_, ..] some ? some : all;
    }

    private static bool IsProgram(string word) => Path.IsPathRooted(word) && File.Exists(word);

    private static IEnumerable<Peer> PeersOf(string system, string program, string[] others)
    {
        if (system is "etcd" or "redis")
            return [system == "etcd" ? Peer.Etcd() : Peer.Redis()];
        Func<string, Peer> create = system == "api" ? Peer.RaftKvAsEtcd : Peer.RaftKv;
        var own = create(program);
        return [own, .. others.Select(other => create(other) with { Name = $"{own.Name}, {other}" })];
    }

    private static async IAsyncEnumerable<(string Peer, Row Row)> MeasureAsync(
        Peer[] peers, string[] parts, string[] operations)
    {
        foreach (var peer in parts.Intersect(_ofSmallStore).Any() ? peers : [])
        {
            await using var run = new PeerRun(peer);
            await foreach (var row in run.MeasureAsync(parts, operations))
                yield return (peer.Name, row);
        }

        foreach (var peer in peers.Where(peer => peer.HasEtcdApi))
        {
            await foreach (var row in new CrowdRun(peer.EtcdCommand!).MeasureAsync(parts, operations))
                yield return (peer.Name, row);
        }

        foreach (var peer in parts.Contains("memory") ? peers : [])
        {
            await foreach (var row in MemoryRun.MeasureAsync(peer))
                yield return (peer.Name, row);
        }

        foreach (var run in parts.Contains("long") ? _longValues : [])
        {
            foreach (var result in await run.MeasureAsync([.. peers.Where(peer => peer.HasEtcdApi)], operations))
                yield return result;
        }

        foreach (var peer in parts.Intersect(_ofLargeStore).Any() ? peers.Where(peer => peer.HasEtcdApi) : [])
        {
            using var run = new RecoveryRun(peer.EtcdCommand!);
            await foreach (var row in run.MeasureAsync(parts))
                yield return (peer.Name, row);
        }

        foreach (var peer in parts.Contains("rolling") ? peers.Where(peer => peer.HasEtcdApi) : [])
        {
            using var run = new RollingRestartRun(peer.EtcdCommand!);
            await foreach (var row in run.MeasureAsync())
                yield return (peer.Name, row);
        }
    }

    private static void PrintMedians(List<(string Peer, Row Row)> results)
    {
        Console.WriteLine("system\twhat\toperations/s\tserver CPU us\tclient CPU us\tmedian ms\t99 % ms\tloop us");
        foreach (var all in results
            .GroupBy(result => (result.Peer, result.Row.What), result => result.Row.Numbers)
            .OrderBy(all => all.Key.What, StringComparer.Ordinal))
        {
            var columns = Enumerable.Range(0, all.First().Length)
                .Select(column => all.Select(numbers => numbers[column]).Order().ToArray()).ToArray();
            var medians = string.Join('\t', columns.Select(column => Text(column[column.Length / 2])));
            var spread = columns is [var times] ? $" ({Text(times[0])} to {Text(times[^1])})" : "";
            Console.WriteLine($"{all.Key.Peer}\t{all.Key.What}\t{medians}{spread}");
        }
    }

    private static string Text(double number) =>
        number.ToString(number < 10 ? "F2" : "F0", CultureInfo.InvariantCulture);
}

/// <summary>One measurement of one system.</summary>
/// <param name="What">Its name in the report.</param>
/// <param name="Numbers">One time or size, or the numbers of a <see cref="Load"/>.</param>
internal sealed record Row(string What, params double[] Numbers);
