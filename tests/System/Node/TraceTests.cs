using Xunit;

namespace RaftKv.Scenarios.Node;

/// <summary>A trace shows the way of a write from the client to the disks of all members.</summary>
[Collection(nameof(RealProcesses))]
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
        using (var client = new ProgramProcess("client", "--data", directory.Path, "put", "greeting", "hello"))
            Assert.Equal(0, await client.ExitCodeAsync());

        string[] expected = ["Put", "apply", "serve", "write to log", "write to log", "write to log"];
        string[] names = [];
        await Eventually.HoldsAsync("the trace is complete", () =>
        {
            var spans = collector.Spans;
            if (spans.FirstOrDefault(span => span.Name == "Put") is not { Parent: "" } put)
                return false;
            // The server that applied the write is the leader. Others may have referred the client to it.
            var leader = spans.FirstOrDefault(span => span.Trace == put.Trace && span.Name == "apply")?.Parent;
            names =
            [
                .. spans
                    .Where(span => span == put || span.Parent == leader || (span.Id, span.Parent) == (leader, put.Id))
                    .Select(span => span.Name).Order(StringComparer.Ordinal),
            ];
            return names.Length == expected.Length;
        });
        Assert.Equal(expected, names);
    }
}
