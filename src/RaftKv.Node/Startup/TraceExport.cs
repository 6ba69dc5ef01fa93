using OpenTelemetry;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using RaftKv.Diagnostics;

namespace RaftKv.Node.Startup;

/// <summary>Sends traces to a collector, as the environment variables of OpenTelemetry say.</summary>
internal static class TraceExport
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";

    /// <returns>Ends the export; <see langword="null"/> if no endpoint is set.</returns>
    public static IDisposable? Start() =>
        string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Endpoint)) ? null : Build();

    // A method of its own, so that the libraries are loaded only if they are needed.
    private static TracerProvider Build() => Sdk.CreateTracerProviderBuilder()
        .ConfigureResource(resource => resource.AddService("raftkv").AddEnvironmentVariableDetector())
        .AddSource(Tracing.SourceName)
        .AddOtlpExporter()
        .Build();
}
