using RaftKv.Server;
using Serilog.Core;
using Serilog.Debugging;
using Serilog.Events;
using Serilog.Parsing;

namespace RaftKv.Node.Startup;

/// <summary>
/// Writes to the console or a file on a thread of its own, so that a node goes on when nobody reads its output, or its
/// disk hangs. A full queue drops its oldest line, audit lines last. The next line that gets through says how many are
/// missing.
/// </summary>
internal sealed class LogQueue : ILogEventSink, IDisposable
{
    /// <summary>The most lines that wait.</summary>
    public const int Capacity = 4096;

    /// <summary>How long the end of the process waits for the last lines.</summary>
    private static readonly TimeSpan _flushTimeout = TimeSpan.FromSeconds(2);

    private static readonly ScalarValue _auditCategory = new(AuditLog.Category);

    private readonly object _gate = new();
    private readonly string _name;
    private readonly Logger _output;
    private readonly TimeSpan _patience;
    private readonly Thread _thread;
    private readonly Queue<(long Number, LogEvent Line)> _ordinary = [];
    private readonly Queue<(long Number, LogEvent Line)> _audit = [];

    /// <summary>Completes when all lines are written; <see langword="null"/> if they are.</summary>
    private TaskCompletionSource? _written;
    private long _lines;
    private long _dropped;
    private long _droppedAudit;
    private bool _hasJustWarned;
    private bool _isClosed;

    /// <param name="name">Stands for the output in warnings.</param>
    /// <param name="output">Writes a line. It may block for ever. The queue disposes it after the last line.</param>
    /// <param name="patience">
    /// How long a caller waits for its line, so that a kill does not lose it. Nobody waits behind a line that is late.
    /// </param>
    public LogQueue(string name, Logger output, TimeSpan patience = default)
    {
        _name = name;
        _output = output;
        _patience = patience;
        _thread = new Thread(Run) { Name = "log", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Reports a failure of the log, unless it is the console's own, which would repeat for ever.</summary>
    public void Warn(string text)
    {
        if (Thread.CurrentThread != _thread)
            Emit(Warning(text));
    }

    /// <inheritdoc/>
    public void Emit(LogEvent logEvent)
    {
        var isAudit = _auditCategory.Equals(logEvent.Properties.GetValueOrDefault(Constants.SourceContextPropertyName));
        Task written;
        bool isFirst;
        lock (_gate)
        {
            if (_isClosed)
                return;
            (isAudit ? _audit : _ordinary).Enqueue((++_lines, logEvent));
            if (_audit.Count + _ordinary.Count > Capacity)
                DropOldest();
            isFirst = _written is null;
            written = (_written ??= new()).Task;
            Monitor.Pulse(_gate);
        }

        // The process may end right after it has said why.
        if (logEvent.Level == LogEventLevel.Fatal)
            written.Wait(_flushTimeout);
        else if (isFirst)
            written.Wait(_patience);
    }

    /// <summary>Waits a short time for the last lines.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            Monitor.Pulse(_gate);
        }

        if (_thread.Join(_flushTimeout))
            return;
        lock (_gate)
            SelfLog.WriteLine("{0}", DescribeLoss(_dropped + _ordinary.Count + _audit.Count, _audit.Count));
    }

    private static LogEvent Warning(string text) =>
        new(DateTimeOffset.Now, LogEventLevel.Warning, null, new MessageTemplate(text, [new TextToken(text)]), []);

    private void DropOldest()
    {
        _dropped++;
        if (_ordinary.TryDequeue(out _))
            return;
        _audit.Dequeue();
        _droppedAudit++;
    }

    private void Run()
    {
        while (Take() is { } line)
            _output.Write(line);
        try
        {
            _output.Dispose();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The last flush fails on a full disk.
            SelfLog.WriteLine("{0} cannot be closed: {1}", _name, failure.Message);
        }
    }

    private LogEvent? Take()
    {
        lock (_gate)
        {
            while (_audit.Count + _ordinary.Count == 0)
            {
                _written?.SetResult();
                _written = null;
                if (_isClosed)
                    return null;
                Monitor.Wait(_gate);
            }

            // Under a steady flood, every other line is still a real one.
            _hasJustWarned = _dropped > 0 && !_hasJustWarned;
            if (_hasJustWarned)
                return TakeWarning();
            var isAuditNext = _ordinary.Count == 0
                || (_audit.Count > 0 && _audit.Peek().Number < _ordinary.Peek().Number);
            return (isAuditNext ? _audit : _ordinary).Dequeue().Line;
        }
    }

    private string DescribeLoss(long lines, int queuedAuditLines) =>
        $"{_name} was blocked, and has lost {lines} lines, {_droppedAudit + queuedAuditLines} of them audit lines";

    private LogEvent TakeWarning()
    {
        var text = DescribeLoss(_dropped, queuedAuditLines: 0);
        _dropped = 0;
        _droppedAudit = 0;
        return Warning(text);
    }
}
