using System.Globalization;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using RaftKv.Diagnostics;

namespace RaftKv.Node.Startup;

/// <summary>
/// Sends traces to a collector, as the environment variables of OpenTelemetry say. The library's exporter reads only
/// the variables for all signals. This class adds those for traces, which override them.
/// </summary>
internal static class TraceExport
{
    private const string Prefix = "OTEL_EXPORTER_OTLP_";
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
    private const string Protocol = "OTEL_EXPORTER_OTLP_PROTOCOL";
    private const string Headers = "OTEL_EXPORTER_OTLP_HEADERS";
    private const string Timeout = "OTEL_EXPORTER_OTLP_TIMEOUT";
    private const string TracesEndpoint = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";
    private const string TracesProtocol = "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL";
    private const string TracesHeaders = "OTEL_EXPORTER_OTLP_TRACES_HEADERS";
    private const string TracesTimeout = "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT";
    private const string Sampler = "OTEL_TRACES_SAMPLER";
    private const string SamplerRatio = "OTEL_TRACES_SAMPLER_ARG";
    private const int DefaultTimeoutMs = 10_000;

    private static readonly string[] _withoutOption =
        ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY", "COMPRESSION"];

    /// <summary>How long a program waits at its end for a collector that does not answer.</summary>
    private static readonly TimeSpan _longestEnd = TimeSpan.FromSeconds(2);

    private static readonly string[] _samplers =
    [
        "always_on", "always_off", "traceidratio",
        "parentbased_always_on", "parentbased_always_off", "parentbased_traceidratio",
    ];

    /// <param name="warn">Is told, on any thread, of wrong variables and of traces that do not arrive.</param>
    /// <returns>Ends the export; <see langword="null"/> if there is none.</returns>
    public static IDisposable? Start(Action<string> warn)
    {
        var exporters = Variables.Read("OTEL_TRACES_EXPORTER") ?? "otlp";
        if (InForce(TracesEndpoint, Endpoint) is not var (variable, endpoint)
            || !exporters.Contains("otlp", StringComparison.OrdinalIgnoreCase))
            return null;
        if (!Uri.TryCreate(endpoint, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
            warn($"{variable} must be a URL such as http://collector:4317. No traces are sent.");
        else if (ProtocolInForce() is (var name, not ("grpc" or "http/protobuf")))
            warn($"{name} must be grpc or http/protobuf. No traces are sent.");
        else
            return TryBuild(warn);
        return null;
    }

    private static (string Variable, string Value)? InForce(string forTraces, string forAll) =>
        Variables.Read(forTraces) is { } own ? (forTraces, own.Trim())
        : Variables.Read(forAll) is { } common ? (forAll, common.Trim())
        : null;

    private static (string Variable, string Value)? ProtocolInForce() =>
        InForce(TracesProtocol, Protocol) is var (variable, value) ? (variable, value.ToLowerInvariant()) : null;

    // A method of its own, so that the libraries are loaded only if they are needed.
    private static Export? TryBuild(Action<string> warn)
    {
        try
        {
            // The library takes these only from the general variables, when it creates the options.
            var replaced = _withoutOption.Where(name => Variables.Read(Prefix + "TRACES_" + name) is not null)
                .ToDictionary(name => name, name => Variables.Read(Prefix + name));
            foreach (var name in replaced.Keys)
                Environment.SetEnvironmentVariable(Prefix + name, Variables.Read(Prefix + "TRACES_" + name));
            var options = new OtlpExporterOptions();
            foreach (var (name, general) in replaced)
                Environment.SetEnvironmentVariable(Prefix + name, general);
            Override(options);
            options.TimeoutMilliseconds = ReadTimeout(warn);
            CheckSampler(warn);
            if (TraceExporter.TryCreate(options, warn) is { } exporter)
                return new Export(Build(exporter), warn);
            var variable = InForce(TracesHeaders, Headers)?.Variable;
            warn($"{variable} must have the form name=value,name=value, with each name once. No traces are sent.");
        }
#pragma warning disable CA1031 // The library throws many types for a wrong variable, and telemetry must stop no node.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            warn($"No traces are sent, because a variable OTEL_* is wrong: {failure.Message.ReplaceLineEndings(" ")}");
        }

        return null;
    }

    private static TracerProvider Build(TraceExporter exporter)
    {
        var batches = new BatchExportActivityProcessorOptions();
        return Sdk.CreateTracerProviderBuilder()
            .ConfigureResource(resource => resource.AddService("raftkv").AddEnvironmentVariableDetector())
            .AddSource(Tracing.SourceName)
            .AddProcessor(_ => new BatchActivityExportProcessor(
                exporter, batches.MaxQueueSize, batches.ScheduledDelayMilliseconds,
                batches.ExporterTimeoutMilliseconds, batches.MaxExportBatchSize))
            .Build();
    }

    private static int ReadTimeout(Action<string> warn)
    {
        foreach (var variable in (string[])[TracesTimeout, Timeout])
        {
            if (Variables.Read(variable) is not { } text)
                continue;
            if (int.TryParse(text, CultureInfo.InvariantCulture, out var milliseconds) && milliseconds > 0)
                return milliseconds;
            warn($"{variable} is ignored, because it must be a positive number of milliseconds.");
        }

        return DefaultTimeoutMs;
    }

    /// <summary>The library silently takes its default for a wrong value, and then traces everything.</summary>
    private static void CheckSampler(Action<string> warn)
    {
        if (Variables.Read(Sampler) is not { } sampler)
            return;
        var needsRatio = sampler.EndsWith("traceidratio", StringComparison.OrdinalIgnoreCase);
        if (!_samplers.Contains(sampler, StringComparer.OrdinalIgnoreCase))
            warn($"{Sampler} is ignored, because it must be one of {string.Join(", ", _samplers)}.");
        else if (needsRatio && !IsRatio(Variables.Read(SamplerRatio)))
            warn($"{SamplerRatio} must be a number from 0 to 1, such as 0.01. The sampler takes 1.");

        static bool IsRatio(string? text) => text is null
            || (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var ratio)
                && ratio is >= 0 and <= 1);
    }

    private static void Override(OtlpExporterOptions options)
    {
        // The exporter appends no path to an endpoint that is set here, as the specification demands for this one.
        if (Variables.Read(TracesEndpoint) is { } endpoint)
            options.Endpoint = new Uri(endpoint);
        if (ProtocolInForce() is var (_, protocol))
            options.Protocol = protocol == "grpc" ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
        else if (options.Endpoint.AbsolutePath.EndsWith("/v1/traces", StringComparison.Ordinal))
            options.Protocol = OtlpExportProtocol.HttpProtobuf;
        options.Headers = Variables.Read(TracesHeaders) ?? options.Headers;
    }

    private sealed class Export(TracerProvider provider, Action<string> warn) : IDisposable
    {
        public void Dispose()
        {
            // After a failure, the provider would wait for the same collector again.
            if (provider.ForceFlush((int)_longestEnd.TotalMilliseconds))
                provider.Dispose();
            else
                warn($"Cannot send traces: the collector has not taken the last ones in {_longestEnd.Seconds} s.");
        }
    }
}
