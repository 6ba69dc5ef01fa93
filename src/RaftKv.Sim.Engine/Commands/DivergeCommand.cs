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
        other.Validators.Add(result =>
        {
            // dotnet would print its complaint where the trace is expected.
            if (result.Tokens is [{ Value: var file }]
                && !(File.Exists(file) && File.Exists(Path.ChangeExtension(file, ".runtimeconfig.json"))))
                result.AddError($"--with: '{file}' is no compiled program. Name the .dll in a build's folder bin.");
        });
        var command = new Command("diverge", "Run a schedule twice and show the first difference.") { run, other };
        command.SetAction(parsed =>
        {
            var own = ThisProgram.Location;
            try
            {
                var differ = TraceDifference.Print(
                    Lines(own, parsed.GetRequiredValue(run)),
                    Lines(parsed.GetValue(other) ?? own, parsed.GetRequiredValue(run)),
                    parsed.InvocationConfiguration.Output);
                return differ ? ExitCode.Violation : ExitCode.Good;
            }
            catch (InvalidDataException problem)
            {
                parsed.InvocationConfiguration.Error.WriteLine(problem.Message);
                return ExitCode.WrongUsage;
            }
        });
        return command;
    }

    /// <exception cref="InvalidDataException">The program has not run the schedule to its end.</exception>
    private static IEnumerable<string> Lines(string program, string run)
    {
        using var process = Process.Start(new ProcessStartInfo("dotnet", [program, "replay", run, "--trace"])
        {
            RedirectStandardOutput = true,
            StandardOutputEncoding = Encoding.UTF8,
        })!;
        var hasEnded = false;
        while (process.StandardOutput.ReadLine() is { } line)
        {
            hasEnded |= line.StartsWith("trace hash ", StringComparison.Ordinal);
            yield return line;
        }

        process.WaitForExit();
        if (!hasEnded)
            throw new InvalidDataException($"Cannot compare: '{program}' has not replayed '{run}' to its end.");
    }
}
