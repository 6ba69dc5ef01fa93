using System.Diagnostics;
using System.Diagnostics.Metrics;
using RaftKv.Hosting.Nodes;
using RaftKv.Hosting.Sockets;
using RaftKv.Server;
using RaftKv.Sharding;

namespace RaftKv.Node.Http;

/// <summary>
/// All metrics of a node: of its store, its loop and its process. The names of the process's metrics are those of
/// Prometheus' client libraries.
/// </summary>
internal sealed class NodeMetrics : IDisposable
{
    private readonly PrometheusText _text;
    private readonly Meter _meter;
    private KvServerMeter? _server;

    /// <summary>Begins to measure the process.</summary>
    public NodeMetrics()
    {
        _text = new PrometheusText(scope: this);
        _meter = new Meter(new MeterOptions("RaftKv.Node") { Scope = this });
        Counter(
            "raftkv_gc_pause_seconds_total", "For how long garbage collections have stopped the process.",
            () => GC.GetTotalPauseDuration().TotalSeconds);
        Counter(
            "process_cpu_seconds_total", "CPU time of the process.", () => Environment.CpuUsage.TotalTime.TotalSeconds);
        Gauge(
            "raftkv_live_heap_bytes", "Memory of the objects that have survived the last full garbage collection.",
            () => LiveHeap.Bytes);
        Gauge("process_resident_memory_bytes", "Memory of the process.", () => Environment.WorkingSet);
        using var process = Process.GetCurrentProcess();
        var started = new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0;
        Gauge("process_start_time_seconds", "When the process started, in seconds since 1970.", () => started);
        _meter.CreateObservableGauge(
            "raftkv_build_info",
            () => new Measurement<double>(1, new KeyValuePair<string, object?>("version", Release.Version)),
            description: "Always 1. The label says which release the node runs.");
        Gauge("process_max_fds", "Files that the process may open.", () => FileHandles.Limit);
        if (OperatingSystem.IsWindows() || Directory.Exists(OpenFiles))
            Gauge("process_open_fds", "Files that are open.", () => CountOpenFiles());
    }

    private static string OpenFiles => OperatingSystem.IsLinux() ? "/proc/self/fd" : "/dev/fd";

    /// <summary>Adds the metrics of the store when the node has read its log.</summary>
    public void Show(KvServer server, ShardHost? shards = null) =>
        _server = new KvServerMeter(server, scope: this, shards is null ? null : shards.Sample);

    /// <summary>Reads all metrics, in Prometheus' text format. Any thread may call this.</summary>
    public string Write() => _text.Write();

    /// <summary>Stops measuring.</summary>
    public void Dispose()
    {
        _server?.Dispose();
        _meter.Dispose();
        _text.Dispose();
    }

    /// <summary>On Windows, this counts all handles, as Prometheus' own library does.</summary>
    private static int CountOpenFiles()
    {
        if (!OperatingSystem.IsWindows())
            return Directory.GetFileSystemEntries(OpenFiles).Length;
        using var process = Process.GetCurrentProcess();
        return process.HandleCount;
    }

    private void Gauge(string name, string description, Func<double> read) =>
        _meter.CreateObservableGauge(name, read, description: description);

    private void Counter(string name, string description, Func<double> read) =>
        _meter.CreateObservableCounter(name, read, description: description);
}
