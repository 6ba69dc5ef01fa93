using System.Diagnostics;
using Microsoft.VisualStudio.TestPlatform.ObjectModel;
using Microsoft.VisualStudio.TestPlatform.ObjectModel.Client;

namespace RaftKv.Fixtures.Progress;

/// <summary>
/// Prints a line every 30 s while the tests of an assembly run. The console logger prints either nothing until the end,
/// or a line for each test. A long test adds its own progress by writing "progress: TEXT" to the standard output.
/// </summary>
[FriendlyName("progress")]
[ExtensionUri("logger://RaftKv/Progress")]
public sealed class ProgressLogger : ITestLogger, IDisposable
{
    private const string Prefix = "progress: ";

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly Stopwatch _elapsed = new();
    private Timer? _timer;
    private int _done;
    private int _failed;
    private string _ofLongTest = "";

    /// <inheritdoc/>
    public void Initialize(TestLoggerEvents events, string testRunDirectory)
    {
        ArgumentNullException.ThrowIfNull(events);
        events.TestRunStart += (_, start) => Start(start.TestRunCriteria.Sources ?? []);
        events.TestResult += (_, test) => Count(test.Result.Outcome);
        events.TestRunMessage += (_, output) => Note(output.Message);
        events.TestRunComplete += (_, _) => Dispose();
    }

    /// <summary>Stops the lines.</summary>
    public void Dispose() => _timer?.Dispose();

    private void Start(IEnumerable<string> assemblies)
    {
        var name = string.Join(", ", assemblies.Select(Path.GetFileNameWithoutExtension));
        _elapsed.Start();
        _timer = new Timer(_ => Print(name), state: null, _interval, _interval);
    }

    private void Count(TestOutcome outcome)
    {
        lock (_lock)
        {
            _done++;
            if (outcome == TestOutcome.Failed)
                _failed++;
        }
    }

    private void Note(string output)
    {
        if (!output.StartsWith(Prefix, StringComparison.Ordinal))
            return;
        lock (_lock)
            _ofLongTest = $"; {output[Prefix.Length..].TrimEnd()}";
    }

    private void Print(string name)
    {
        var seconds = Math.Round(_elapsed.Elapsed.TotalSeconds);
        lock (_lock)
            Console.WriteLine($"{name} after {seconds} s: {_done} tests done, {_failed} failed{_ofLongTest}");
    }
}
