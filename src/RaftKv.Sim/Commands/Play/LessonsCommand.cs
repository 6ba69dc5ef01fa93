using System.CommandLine;
using RaftKv.Sim.Play;

namespace RaftKv.Sim.Commands;

/// <summary><c>lessons</c>: records the lessons of <c>play</c> for a browser without a server.</summary>
internal static class LessonsCommand
{
    public static Command Create()
    {
        var folder = new Argument<string>("FOLDER") { Description = "Gets index.html, which has all lessons." };
        var command = new Command("lessons", "Write the lessons of play as a static site.") { folder };
        command.SetAction(parsed => Write(parsed.GetRequiredValue(folder), parsed.InvocationConfiguration));
        return command;
    }

    private static int Write(string folder, InvocationConfiguration io)
    {
        try
        {
            Directory.CreateDirectory(folder);
            var page = Path.Combine(folder, "index.html");
            File.WriteAllText(page, PageFiles.RecordLessons());
            io.Output.WriteLine($"wrote {page}");
            return ExitCode.Good;
        }
        catch (Exception failure)
            when (failure is IOException or UnauthorizedAccessException or ArgumentException or InvalidDataException)
        {
            io.Error.WriteLine($"Cannot write the lessons to '{folder}': {failure.Message}");
            return ExitCode.WrongUsage;
        }
    }
}
