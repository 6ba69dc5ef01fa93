using System.Diagnostics;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Trace;
using Prometheus;
using static RaftKv.Packages.MockApi;

namespace RaftKv.Packages;

internal static class Telemetry
{
    public static async Task<string> ApplicationInsightsAsync()
    {
        var builder = WebApplication.CreateBuilder();
        builder.Services.AddApplicationInsightsTelemetry(options =>
        {
            options.ConnectionString = $"InstrumentationKey={Guid.Empty};IngestionEndpoint={Url};LiveEndpoint={Url}";
            options.EnableAzureInstanceMetadataTelemetryModule = false;
        });
        await builder.FailRequestAsync();
        return await ReceivedAsync();
    }

    public static async Task<string> OpenTelemetryAsync()
    {
        using var source = new ActivitySource("shop");
        using var provider = Sdk.CreateTracerProviderBuilder().AddSource(source.Name).AddOtlpExporter(options =>
        {
            options.Endpoint = new Uri($"{Url}/v1/traces");
            options.Protocol = OtlpExportProtocol.HttpProtobuf;
        }).Build();
        source.StartActivity(Word)!.Stop();
        provider.ForceFlush();
        return await ReceivedAsync();
    }

    public static Task<string> PrometheusAsync()
    {
        Metrics.CreateCounter(Word, "Jars sold.").Inc();
        var app = WebApplication.Create();
        app.UseHttpMetrics();
        app.MapMetrics();
        return app.VisitAsync("/metrics");
    }

    public static async Task<string> SentryAsync()
    {
        var builder = WebApplication.CreateBuilder();
        builder.WebHost.UseSentry($"https://dummy@{MockApi.Host}/1");
        await builder.FailRequestAsync();
        return await ReceivedAsync();
    }
}
