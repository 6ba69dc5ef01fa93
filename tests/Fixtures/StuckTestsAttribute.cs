using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Xunit.v3;

[assembly: RaftKv.Fixtures.StuckTests]

namespace RaftKv.Fixtures;

/// <summary>
/// Ends the process of the tests when it computes for minutes, and no test ends. The simulator's watchdog sees only
/// seeds, but an endless loop in the product also hangs the tests that call it directly.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class StuckTestsAttribute : BeforeAfterTestAttribute
{
    /// <summary>Both must pass, so that neither a busy machine nor many processors cause a false alarm.</summary>
    private const int LimitSeconds = 120, LimitCpuSeconds = 300;

    /// <summary>With these variables, a single test may run for any time.</summary>
    private static readonly string[] _longRuns =
        ["RAFTKV_SCENARIO_SEEDS", "RAFTKV_HEAP_LOADS", "RAFTKV_CHECK_CASES", "LAB_SEEDS"];

    private static readonly ConcurrentDictionary<MethodInfo, string> _running = new();
    private static bool _isWatching;
    private static volatile bool _hasAdvanced;

    /// <summary>A long test calls this while it advances.</summary>
    public static void NoteProgress() => _hasAdvanced = true;

    /// <summary>Prints a line at once. The runner holds back what a test writes to the console.</summary>
    public static void Tell(string line)
    {
        using var output = new StreamWriter(Console.OpenStandardOutput());
        output.WriteLine(line);
    }

    /// <summary>Ends all tests of this assembly. <c>dotnet test</c> prints the reason, and fails.</summary>
    public static void EndRun(string reason)
    {
        Tell(reason);
        Environment.Exit(1);
    }

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        _running[methodUnderTest] = $"{methodUnderTest.ReflectedType}.{methodUnderTest.Name}";
        NoteProgress();
        if (!Interlocked.Exchange(ref _isWatching, true) && !_longRuns.Any(IsSet))
            new Thread(Watch) { IsBackground = true }.Start();
    }

    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        _running.TryRemove(methodUnderTest, out _);
        NoteProgress();
    }

    private static bool IsSet(string variable) => Environment.GetEnvironmentVariable(variable) is not null;

    private static void Watch()
    {
        var seconds = 0;
        var cpuBefore = TimeSpan.Zero;
        while (seconds < LimitSeconds || (Environment.CpuUsage.TotalTime - cpuBefore).TotalSeconds < LimitCpuSeconds)
        {
            Thread.Sleep(TimeSpan.FromSeconds(1));
            seconds++;
            if (!_hasAdvanced && !Debugger.IsAttached)
                continue;
            _hasAdvanced = false;
            seconds = 0;
            cpuBefore = Environment.CpuUsage.TotalTime;
        }

        // FsCheck does not announce its tests.
        var tests = string.Join(", ", _running.Values.Order(StringComparer.Ordinal).DefaultIfEmpty("a property test"));
        EndRun($"No test has ended for {LimitCpuSeconds} CPU-seconds. Look for an endless loop in {tests}.");
    }
}
