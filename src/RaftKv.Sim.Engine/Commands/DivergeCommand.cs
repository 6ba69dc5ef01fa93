using System.CommandLine;
using System.Diagnostics;
using System.Text;

namespace RaftKv.Sim.Commands;

/// <summary><c>diverge</c>: finds the first difference between two runs of one schedule.</summary>
internal static class DivergeCommand
{
    public static Command Create()
    {
        var run = new Argument<string>("SEED|FILE") { Description = "The seed to run, or a file written by minimize." };
        var other = TextOption.Of(
            "--with", "DLL", "The main assembly of another build of this program. Default: this build.");
        var command = new Command("diverge", "Run a schedule twice and show the first difference.") { run, other };
        command.SetAction(parsed =>
        {
            var own = ThisProgram.Location;
            var differ = TraceDifference.Print(
                Lines(own, parsed.GetRequiredValue(run)),
                Lines(parsed.GetValue(other) ?? own, parsed.GetRequiredValue(run)),
                parsed.InvocationConfiguration.Output);
            return differ ? ExitCode.Violation : ExitCode.Good;
        });
        return command;
    }

    private static IEnumerable<string> Lines(string program, string run)
    {
        using var process = Process.Start(new ProcessStartInfo("dotnet", [program, "replay", run, "--trace"])
        {
            RedirectStandardOutput = true,
            StandardOutputEncoding = Encoding.UTF8,
        })!;
        // Older builds print their settings first. Each begins with a capital, and no event does.
        var hasBegun = false;
        while (process.StandardOutput.ReadLine() is { } line)
        {
            hasBegun |= line is not [>= 'A' and <= 'Z', ..];
            if (hasBegun)
                yield return line;
        }

        process.WaitForExit();
    }
}
