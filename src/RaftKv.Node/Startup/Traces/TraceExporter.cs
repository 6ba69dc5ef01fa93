using System.Diagnostics;
using OpenTelemetry;
using OpenTelemetry.Exporter;

namespace RaftKv.Node.Startup;

/// <summary>The library's exporter, with a warning when spans do not reach the collector.</summary>
internal sealed class TraceExporter : OtlpTraceExporter
{
    private static readonly TimeSpan _warningInterval = TimeSpan.FromMinutes(1);

    private readonly string _collector;
    private readonly TraceRequests _requests;
    private readonly Action<string> _warn;
    private long? _warnedAt;

    private TraceExporter(OtlpExporterOptions options, TraceRequests requests, Action<string> warn)
        : base(options)
    {
        // The rest of the URL may have a password.
        _collector = options.Endpoint.Authority;
        _requests = requests;
        _warn = warn;
    }

    /// <summary>Creates the exporter; <see langword="null"/> if the headers are malformed.</summary>
    public static TraceExporter? TryCreate(OtlpExporterOptions options, Action<string> warn)
    {
        var requests = new TraceRequests(options.HttpClientFactory());
        options.HttpClientFactory = requests.CreateClient;
        try
        {
            return new TraceExporter(options, requests, warn);
        }
        catch (Exception failure) when (failure is ArgumentException or FormatException && options.Headers is not null)
        {
            // The message may quote a header.
            requests.Dispose();
            return null;
        }
    }

    public override ExportResult Export(in Batch<Activity> activityBatch)
    {
        var result = base.Export(activityBatch);
        var hasJustWarned = _warnedAt is { } last && Stopwatch.GetElapsedTime(last) < _warningInterval;
        if (result == ExportResult.Failure && !hasJustWarned)
        {
            _warnedAt = Stopwatch.GetTimestamp();
            _warn($"Cannot send traces to {_collector}: {_requests.Outcome}.");
        }

        return result;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _requests.Dispose();
        base.Dispose(disposing);
    }
}
