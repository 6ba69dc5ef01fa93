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
    private static readonly string[] _parts = ["leader", "single", "follower", "failover", "kubernetes", "narrow"];
    private static readonly string[] _operations = ["put", "get"];

    /// <summary>Whether a word names a system, a part of the measurement or an operation.</summary>
    public static bool IsChoice(string word) => _systems.Concat(_parts).Concat(_operations).Contains(word);

    /// <param name="program">The published program of a node. Its build decides how fast it is.</param>
    /// <param name="rounds">How often to measure each system.</param>
    /// <param name="choices">What to measure. If it names nothing of a kind, all of that kind are measured.</param>
    public static async Task RunAsync(string program, int rounds, string[] choices)
    {
        Peer[] peers = [Peer.RaftKv(program), Peer.RaftKvAsEtcd(program), Peer.Etcd(), Peer.Redis()];
        peers = [.. Chosen(_systems).Select(system => peers[Array.IndexOf(_systems, system)])];
        using (var etcd = Process.Start(new ProcessStartInfo("etcd", "--version") { RedirectStandardOutput = true })!)
            Console.WriteLine(await etcd.StandardOutput.ReadLineAsync());
        var results = new List<(string Peer, Row Row)>();
        for (var round = 0; round < rounds; round++)
        {
            foreach (var peer in peers)
            {
                await using var run = new PeerRun(peer);
                await foreach (var row in run.MeasureAsync(Chosen(_parts), Chosen(_operations)))
                {
                    results.Add((peer.Name, row));
                    Console.Error.WriteLine($"{peer.Name}\t{row.What}\t{string.Join('\t', row.Numbers.Select(Text))}");
                }
            }
        }

        Console.WriteLine("system\twhat\toperations/s\tserver CPU us\tclient CPU us\tmedian ms\t99 % ms\tmemory MB");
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

        string[] Chosen(string[] all) => all.Intersect(choices).ToArray() is [_, ..] some ? some : all;
    }

    private static string Text(double number) =>
        number.ToString(number < 10 ? "F2" : "F0", CultureInfo.InvariantCulture);
}

/// <summary>One measurement of one system.</summary>
/// <param name="What">Its name in the report.</param>
/// <param name="Numbers">One time, or the numbers of a <see cref="Load"/>.</param>
internal sealed record Row(string What, params double[] Numbers);
