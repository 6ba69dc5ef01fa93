using System.Globalization;
using Google.Protobuf;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Measures the memory of all servers after a fixed number of calls. Each put leaves key history, so in equal times the
/// faster system would hold more.
/// </summary>
internal static class MemoryRun
{
    private const int Callers = 64;
    private const int Keys = 1_000_000;

    /// <summary>The time for snapshots and collections that are under way.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(5);

    public static async IAsyncEnumerable<Row> MeasureAsync(Peer peer)
    {
        var loads = new List<(string What, Func<IPeerClient, Task> Run)>
        {
            ("200,000 puts of 64 bytes", client => PutAsync(client, 200_000, Load.Value)),
            ("25,000 puts of 2 KB", client => PutAsync(client, 25_000, new byte[2048])),
        };
        if (peer.HasEtcdApi)
            loads.Add(("a million keys of 40 bytes with values of 64", client => FillAsync((EtcdCallers)client)));
        foreach (var (what, load) in loads)
        {
            await using var run = new PeerRun(peer);
            await load(await run.StartAsync());
            await Task.Delay(_pause);
            yield return new($"MB of RSS after {what}", Megabytes(run, "Rss:"));
            yield return new($"MB of PSS after {what}", Megabytes(run, "Pss:"));
        }
    }

    private static Task PutAsync(IPeerClient client, int puts, byte[] value) =>
        RepeatAsync(puts, Callers, (caller, _) => client.PutAsync(caller, value));

    private static Task FillAsync(EtcdCallers client) => RepeatAsync(
        Keys / NumberedKeys.Batch, callers: 4, (_, batch) => client.CallAsync(
            "Txn", NumberedKeys.Puts(batch * NumberedKeys.Batch, ByteString.CopyFrom(Load.Value)).ToByteArray()));

    private static Task RepeatAsync(int calls, int callers, Func<int, int, Task> call) =>
        Task.WhenAll(Enumerable.Range(0, callers).Select(caller => Task.Run(async () =>
        {
            for (var number = caller; number < calls; number += callers)
                await call(caller, number);
        })));

    private static double Megabytes(PeerRun run, string field) => run.Servers.ProcessIds
        .Select(id => File.ReadLines($"/proc/{id}/smaps_rollup")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).First(words => words[0] == field))
        .Sum(words => double.Parse(words[1], CultureInfo.InvariantCulture) * 1024 / 1e6);
}
