namespace RaftKv.Sim.Programs;

/// <summary>Shortens the text of an exception to the frames that tell a reader where it comes from.</summary>
internal static class StackText
{
    private const int FirstFrames = 12;
    private const int LastFrames = 6;

    /// <summary>The frames of the simulator, and of the machinery behind <c>await</c>.</summary>
    private static readonly string[] _noise =
    [
        "at RaftKv.Sim.Programs.", "at RaftKv.Sim.World.", "at System.Diagnostics.Stack",
        "at System.Runtime.CompilerServices.", "at System.Threading.", "--- End of stack trace",
    ];

    /// <summary>Returns the frames and inner exceptions, without the message; null: there are none.</summary>
    public static string? Of(string exception)
    {
        var lines = exception.Split('\n')
            .SkipWhile(line => !ProcessConsole.IsStackFrame(line) && !line.Contains("--->", StringComparison.Ordinal))
            .Where(line => !_noise.Any(start => line.TrimStart().StartsWith(start, StringComparison.Ordinal)));
        List<string> text = [], frames = [];
        foreach (var line in lines)
        {
            if (ProcessConsole.IsStackFrame(line))
            {
                frames.Add(line);
                continue;
            }

            text.AddRange([.. Shorten(frames), line]);
            frames.Clear();
        }

        text.AddRange(Shorten(frames));
        return text.Count == 0 ? null : string.Join('\n', text);
    }

    /// <summary>Returns a message without the stack that a program has written into it.</summary>
    public static string WithoutFrames(string message) =>
        string.Join('\n', message.Split('\n').Where(line => !ProcessConsole.IsStackFrame(line))).TrimEnd();

    private static List<string> Shorten(List<string> frames) => frames.Count <= FirstFrames + LastFrames + 1
        ? frames
        : [.. frames[..FirstFrames], "   ...", .. frames[^LastFrames..]];
}
