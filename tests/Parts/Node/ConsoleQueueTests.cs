using System.Globalization;
using RaftKv.Node.Startup;
using RaftKv.Server;
using Serilog;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>What a console loses while nobody reads it.</summary>
public sealed class ConsoleQueueTests
{
    [Theory]
    [InlineData(10, 0)]
    [InlineData(ConsoleQueue.Capacity + 3, 3)]
    public async Task A_blocked_console_drops_audit_lines_last_and_says_how_many(int auditLines, int lostAuditLines)
    {
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var read = new TaskCompletionSource();
        var written = new System.Collections.Concurrent.ConcurrentQueue<string>();
        var queue = new ConsoleQueue(line =>
        {
            if (blocked.TrySetResult())
                read.Task.Wait();
            else
                written.Enqueue(line.RenderMessage(CultureInfo.InvariantCulture));
        });
        await using var log = new LoggerConfiguration().WriteTo.Sink(queue).CreateLogger();
        log.Information("first");
        await blocked.Task;

        var audit = Lines("audit", auditLines);
        var ordinary = Lines("ordinary", ConsoleQueue.Capacity);
        audit.ForEach(log.ForContext("SourceContext", AuditLog.Category).Information);
        ordinary.ForEach(log.Information);
        read.SetResult();

        await Eventually.HoldsAsync("the queue is written", () => written.Count > ConsoleQueue.Capacity);
        Assert.EndsWith($"has lost {auditLines} lines, {lostAuditLines} of them audit lines", written.First());
        Assert.Equal(audit.Skip(lostAuditLines).Concat(ordinary.Skip(auditLines)), written.Skip(1));
    }

    private static List<string> Lines(string kind, int count) =>
        [.. Enumerable.Range(0, count).Select(number => $"{kind} {number}")];
}
