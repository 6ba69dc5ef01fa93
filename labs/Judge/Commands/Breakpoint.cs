using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Labs.Simulation;

namespace Labs.Commands;

/// <summary><c>break</c>: repeats a run, and stops in a .NET debugger before one call of the student's code.</summary>
internal static partial class Breakpoint
{
    /// <param name="stage">The stage.</param>
    /// <param name="solution">The student's code.</param>
    /// <param name="run">A seed, or the file of a schedule.</param>
    /// <param name="at">Stop before the first call from this second on; null: the last one up to the failure.</param>
    /// <param name="output">Receives the instructions.</param>
    /// <param name="stop">Stops; null: in the debugger.</param>
    /// <returns>The exit code.</returns>
    public static int Run(
        Stage stage, Solution solution, string run, double? at, TextWriter output, Action<Call>? stop = null)
    {
        // A run repeats exactly, so a first pass can find the number of the call.
        var times = new List<double>();
        var recorder = new Observer(call => times.Add(call.At.TotalSeconds));
        var printed = new StringWriter();
        var exitCode = Replay(recorder, LabScenario.CallLimit, printed);
        // The checker finds an impossible answer only after further calls.
        var end = FailureTime().Match($"{printed}") is { Success: true } failure
            ? double.Parse(failure.Value, CultureInfo.InvariantCulture)
            : double.MaxValue;
        var number = at is null ? times.FindLastIndex(time => time <= end) : times.FindIndex(time => time >= at);
        if (number < 0 || (at is null && exitCode == ExitCode.Passed))
        {
            output.Write(printed);
            output.WriteLine("There is no event to stop at.");
            return exitCode;
        }

        stop ??= call => StopInDebugger(call, output);
        // This pass waits for the student.
        return Replay(new Observer(StopIfDue), TimeSpan.MaxValue, output);

        int Replay(ICallObserver observer, TimeSpan limit, TextWriter writer) =>
            new LabScenario(stage, solution, observer) { CpuLimit = limit }
                .RunCommandLine(["replay", run], writer, writer);

        void StopIfDue(Call call)
        {
            if (number-- == 0)
                stop(call);
        }
    }

    private static void StopInDebugger(Call call, TextWriter output)
    {
        output.WriteLine($"The next event, at {call.At.TotalSeconds:F6} s: {call}");
        if (!Debugger.IsAttached)
            output.WriteLine($"Attach a .NET debugger to process {Environment.ProcessId}, or press Ctrl+C.");
        while (!Debugger.IsAttached)
            Thread.Sleep(100);

        // The run stands just before the event. Set a breakpoint in your method for it now, and continue.
        Debugger.Break();
    }

    [GeneratedRegex(@"(?<=\(at )[0-9.]+(?= s)", RegexOptions.RightToLeft)]
    private static partial Regex FailureTime();

    private sealed class Observer(Action<Call> begins) : ICallObserver
    {
        public void Begins(Call call) => begins(call);

        public void Ends()
        {
        }
    }
}
