using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>A trace shows the way of a write from the client to the disks of all members.</summary>
[Collection(nameof(SharedEnvironment))]
public sealed class TraceTests
{
    [Fact]
    public async Task A_put_is_one_trace_from_the_client_to_all_disks()
    {
        using var collector = new TraceCollector();
        using var variables = new EnvironmentVariables(
            ("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Endpoint), ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"),
            ("OTEL_BSP_SCHEDULE_DELAY", "100"));
        using var directory = new TemporaryDirectory();
        using var launcher = new ProgramProcess(
            "cluster", "--data", directory.Path, "--port", $"{LoopbackPorts.First(3)}");
        await launcher.PrintsAsync("ready after");

        // An election during a put leaves its trace incomplete.
        const string Expected = "Put, apply, serve, write to log, write to log, write to log";
        await Eventually.AnswerAsync(PutAndListTracesAsync, traces => traces.Split('\n').Contains(Expected));

        async Task<string> PutAndListTracesAsync()
        {
            using var client = new ProgramProcess("client", "--data", directory.Path, "put", "greeting", "hello");
            Assert.Equal(0, await client.ExitCodeAsync());
            var spans = collector.Spans;
            var traces = new List<string>();
            foreach (var put in spans.Where(span => span is { Name: "Put", Parent: "" }))
            {
                // The server that applied the write is the leader. Others may have referred the client to it.
                var leader = spans.FirstOrDefault(span => span.Trace == put.Trace && span.Name == "apply")?.Parent;
                var names = spans
                    .Where(span => span == put || span.Parent == leader || (span.Id, span.Parent) == (leader, put.Id))
                    .Select(span => span.Name);
                traces.Add(string.Join(", ", names.Order(StringComparer.Ordinal)));
            }

            return string.Join('\n', traces);
        }
    }

    [Fact]
    public async Task The_endpoint_for_traces_is_enough()
    {
        using var collector = new TraceCollector();
        using var variables = new EnvironmentVariables(
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", $"{collector.Endpoint}v1/traces"));
        // An operation that finds no node has a span, too.
        using var client = new ProgramProcess(
            "client", "--endpoints", $"127.0.0.1:{LoopbackPorts.First(1)}", "--timeout", "1", "get", "greeting");
        Assert.Equal(3, await client.ExitCodeAsync());
        await Eventually.HoldsAsync("the span arrives", () => collector.Spans.Any(span => span.Name == "Get"));
    }

    [Theory]
    [InlineData("parent_based_always_off", "1", "OTEL_TRACES_SAMPLER is ignored.* parentbased_always_off")]
    [InlineData("parentbased_traceidratio", "0,01", "OTEL_TRACES_SAMPLER_ARG must be a number")]
    [InlineData("traceidratio", "5", "OTEL_TRACES_SAMPLER_ARG must be a number")]
    [InlineData("ParentBased_TraceIdRatio", "0.01", "^$")]
    public void A_wrong_sampler_gets_a_warning(string sampler, string ratio, string message)
    {
        using var collector = new TraceCollector();
        using var variables = new EnvironmentVariables(
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", $"{collector.Endpoint}v1/traces"),
            ("OTEL_TRACES_SAMPLER", sampler), ("OTEL_TRACES_SAMPLER_ARG", ratio));
        using var error = new StringWriter();
        using var export = TraceExport.Start(error.WriteLine);
        Assert.NotNull(export);
        Assert.Matches(message, $"{error}");
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "collector:4317", "TRACES_ENDPOINT must be a URL")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http/json", "must be grpc or http/protobuf")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "Authorization: Bearer secret", "OTLP_HEADERS must have the form")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "A: secret==,A: secret==", "TRACES_HEADERS must have the form")]
    [InlineData("OTEL_EXPORTER_OTLP_CERTIFICATE", "absent.crt", "No traces are sent.*absent.crt")]
    [InlineData("OTEL_TRACES_EXPORTER", "none", "^$")]
    public void No_traces_are_sent_if_a_variable_forbids_it_or_is_wrong(string name, string value, string message)
    {
        using var collector = new TraceCollector();
        using var variables = new EnvironmentVariables(
            ("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Endpoint), (name, value));
        using var error = new StringWriter();
        using var export = TraceExport.Start(error.WriteLine);
        Assert.Null(export);
        Assert.Matches(message, $"{error}");
        Assert.DoesNotContain("secret", $"{error}");
    }
}
