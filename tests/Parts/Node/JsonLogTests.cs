using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Parts.Node;

public sealed class JsonLogTests
{
    [Fact]
    public void Each_message_is_one_object_in_one_line_with_its_text_unchanged()
    {
        const string name = "Zoë \"}\n{\\ \u001b[2J";
        using var directory = new TemporaryDirectory();
        var options = new NodeOptions { LogDirectory = directory.Path, LogFormat = LogFormat.Json };
        using (var logging = NodeLogging.Create(options, NullLoggerProvider.Instance, outputs: []))
        {
            var log = logging.CreateLogger("test");
            NodeLog.Remark(log, name);
            NodeLog.Fault(log, new IOException("first line\nsecond line"));
            NodeLog.Remark(log, "half a letter: \ud800");
        }

        var lines = Directory.GetFiles(directory.Path).Order(StringComparer.Ordinal).SelectMany(File.ReadAllLines)
            .Select(line => JsonNode.Parse(line)!).ToArray();
        Assert.Equal(["warn", "fatal", "warn"], lines.Select(line => $"{line["level"]}"));
        Assert.Equal(("test", name), ($"{lines[0]["logger"]}", $"{lines[0]["msg"]}"));
        Assert.EndsWith("first line\nsecond line", $"{lines[1]["stacktrace"]}", StringComparison.Ordinal);
        var time = DateTime.Parse($"{lines[0]["ts"]}", CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind);
        Assert.Equal(DateTimeKind.Utc, time.Kind);
    }
}
