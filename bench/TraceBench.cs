using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Trace;
using RaftKv.Bench.Comparison;
using RaftKv.Diagnostics;

namespace RaftKv.Bench;

/// <summary>
/// Measures what traces cost. The difference is smaller than the noise of one round, so one cluster runs many short
/// rounds, and each is compared with a neighbour without traces.
/// </summary>
internal static class TraceBench
{
    private const int Callers = 64;
    private const int WarmUpRounds = 10;
    private static readonly Sampling[] _samplings =
        [new(0), new(1, TraceEvery: 100), new(1, TraceEvery: 10), new(0.01), new(1)];

    private static readonly TimeSpan _round = TimeSpan.FromMilliseconds(500);

    /// <param name="program">The program of a node.</param>
    /// <param name="rounds">How often to measure each way to sample.</param>
    public static async Task RunAsync(string program, int rounds)
    {
        var ports = ServerGroup.FreePorts(7);
        var collected = 0L;
        await using var collector = await StartCollectorAsync(ports[6], bytes => Interlocked.Add(ref collected, bytes));
        using var servers = new ServerGroup();
        var peer = Peer.RaftKv(program);
        await peer.PrepareAsync(servers, ports);
        peer.Start(servers, ports);
        var results = _samplings.ToDictionary(sampling => sampling, _ => new List<(double Rate, double Cpu)>());
        for (var round = -WarmUpRounds; round < rounds; round++)
        {
            foreach (var sampling in _samplings.Shuffle())
            {
                await using var client = Peer.RaftKv(program, sampling.TraceEvery).Connect(ports, Callers);
                var result = await MeasureAsync(servers, client, sampling.Share);
                if (round >= 0)
                    results[sampling].Add(result);
            }
        }

        var untraced = results[_samplings[0]];
        Console.WriteLine(
            "sampler\tTraceEvery\tputs/s\tserver CPU for each\t(1 = without traces; mean ± two standard errors)");
        foreach (var sampling in _samplings.Skip(1))
        {
            var pairs = results[sampling].Zip(untraced).ToArray();
            Console.WriteLine($"{sampling.Share:0%}\t{sampling.TraceEvery}\t"
                + $"{Mean(pairs.Select(pair => pair.First.Rate / pair.Second.Rate))}\t"
                + Mean(pairs.Select(pair => pair.First.Cpu / pair.Second.Cpu)));
        }

        Console.WriteLine(
            $"{untraced.Average(each => each.Rate):0} puts/s without traces; {collected >> 20} MB of spans arrived");
    }

    /// <summary>Starts a collector that only counts bytes, and tells this process and the nodes to use it.</summary>
    private static async Task<WebApplication> StartCollectorAsync(int port, Action<long> count)
    {
        var address = $"http://127.0.0.1:{port}";
        Environment.SetEnvironmentVariable("OTEL_EXPORTER_OTLP_ENDPOINT", address);
        Environment.SetEnvironmentVariable("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");
        // With the usual 5 s, a later round would pay for the export.
        Environment.SetEnvironmentVariable("OTEL_BSP_SCHEDULE_DELAY", "250");
        var builder = WebApplication.CreateSlimBuilder(["--urls", address]);
        builder.Logging.ClearProviders();
        var collector = builder.Build();
        collector.Run(call =>
        {
            count(call.Request.ContentLength ?? 0);
            return call.Request.Body.CopyToAsync(Stream.Null);
        });
        await collector.StartAsync();
        return collector;
    }

    private static async Task<(double Rate, double Cpu)> MeasureAsync(
        ServerGroup servers, IPeerClient client, double share)
    {
        using var traces = share == 0 ? null : Sdk.CreateTracerProviderBuilder().AddSource(Tracing.SourceName)
            .SetSampler(new TraceIdRatioBasedSampler(share)).AddOtlpExporter().Build();
        // Let the nodes export the previous round's spans first.
        await Load.RunAsync(caller => client.PutAsync(caller, Load.Value), Callers, _round / 2);
        var (cpu, watch) = (servers.Cpu, Stopwatch.StartNew());
        var puts = (await Load.RunAsync(caller => client.PutAsync(caller, Load.Value), Callers, _round)).Length;
        return (puts / watch.Elapsed.TotalSeconds, (servers.Cpu - cpu).TotalSeconds / puts);
    }

    /// <summary>The geometric mean, because noise would raise the arithmetic mean of ratios.</summary>
    private static string Mean(IEnumerable<double> ratios)
    {
        double[] logs = [.. ratios.Select(ratio => Math.Log(ratio))];
        var mean = logs.Average();
        var error = Math.Sqrt(logs.Average(log => (log - mean) * (log - mean)) / (logs.Length - 1));
        return $"{Math.Exp(mean):0.000} ± {2 * error * Math.Exp(mean):0.000}";
    }

    /// <param name="Share">The share of traces that the sampler of OpenTelemetry keeps; 0: no tracing at all.</param>
    /// <param name="TraceEvery">The Clerk offers one in this many puts to the sampler.</param>
    private sealed record Sampling(double Share, int TraceEvery = 1);
}
