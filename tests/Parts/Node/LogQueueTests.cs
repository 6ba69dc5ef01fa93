using System.Globalization;
using RaftKv.Node.Startup;
using RaftKv.Server;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>The lines that a console loses while nobody reads it.</summary>
public sealed class LogQueueTests
{
    [Theory]
    [InlineData(10, 0)]
    [InlineData(LogQueue.Capacity + 3, 3)]
    public async Task A_blocked_console_drops_audit_lines_last_and_says_how_many(int auditLines, int lostAuditLines)
    {
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var read = new TaskCompletionSource();
        var written = new System.Collections.Concurrent.ConcurrentQueue<string>();
        var queue = new LogQueue("The console", LoggerOf(line =>
        {
            if (blocked.TrySetResult())
                read.Task.Wait();
            else
                written.Enqueue(line.RenderMessage(CultureInfo.InvariantCulture));
        }));
        await using var log = new LoggerConfiguration().WriteTo.Sink(queue).CreateLogger();
        log.Information("first");
        await blocked.Task;

        var audit = Lines("audit", auditLines);
        var ordinary = Lines("ordinary", LogQueue.Capacity);
        audit.ForEach(log.ForContext("SourceContext", AuditLog.Category).Information);
        ordinary.ForEach(log.Information);
        read.SetResult();

        await Eventually.HoldsAsync("the queue is written", () => written.Count > LogQueue.Capacity);
        Assert.EndsWith($"has lost {auditLines} lines, {lostAuditLines} of them audit lines", written.First());
        Assert.Equal(audit.Skip(lostAuditLines).Concat(ordinary.Skip(auditLines)), written.Skip(1));
    }

    [Fact]
    public void A_hanging_file_holds_no_caller_and_gets_its_lines_afterwards()
    {
        using var thawed = new ManualResetEventSlim();
        List<string> written = [];
        var file = LoggerOf(line =>
        {
            Assert.True(thawed.Wait(TimeSpan.FromMinutes(1)));
            written.Add(line.RenderMessage(CultureInfo.InvariantCulture));
        });
        var lines = Lines("line", 100);

        using (var log = LoggerOf(new LogQueue("The file", file, TimeSpan.FromMilliseconds(1))))
        {
            lines.ForEach(log.Information);
            Assert.Empty(written);
            thawed.Set();
        }

        Assert.Equal(lines, written);
    }

    [Fact]
    public void A_line_is_in_a_sound_file_when_its_caller_goes_on()
    {
        var written = 0;
        using var log = LoggerOf(new LogQueue("The file", LoggerOf(_ => written++), TimeSpan.FromMinutes(1)));

        for (var lines = 1; lines <= 100; lines++)
        {
            log.Information("line");
            Assert.Equal(lines, written);
        }
    }

    [Fact]
    public void A_file_that_cannot_be_closed_does_not_end_the_process()
    {
        var file = new FullFile();

        new LogQueue("The file", LoggerOf(file)).Dispose();

        Assert.True(file.HasFailed);
    }

    private static Logger LoggerOf(Action<LogEvent> write) => LoggerOf(new Sink(write));

    private static Logger LoggerOf(ILogEventSink sink) => new LoggerConfiguration().WriteTo.Sink(sink).CreateLogger();

    private static List<string> Lines(string kind, int count) =>
        [.. Enumerable.Range(0, count).Select(number => $"{kind} {number}")];

    private sealed class FullFile : ILogEventSink, IDisposable
    {
        public bool HasFailed { get; private set; }

        public void Emit(LogEvent logEvent) => Assert.Fail("Nothing is logged.");

        public void Dispose()
        {
            HasFailed = true;
            throw new IOException("No space left on device");
        }
    }

    private sealed class Sink(Action<LogEvent> write) : ILogEventSink
    {
        public void Emit(LogEvent logEvent) => write(logEvent);
    }
}
