namespace RaftKv.Terminals;

/// <summary>Decides whether output is for a person or for a script, and colours it for a person.</summary>
internal static class Screen
{
    /// <summary>
    /// Whether the output is a terminal that may show colours and redraw lines. <c>NO_COLOR</c> turns both off.
    /// </summary>
    public static bool IsInteractive(TextWriter output) =>
        output == Console.Out
        && !Console.IsOutputRedirected
        && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"))
        && Environment.GetEnvironmentVariable("TERM") != "dumb";

    /// <summary>Returns the text in a colour if the output is interactive, and otherwise unchanged.</summary>
    public static string Paint(TextWriter output, string text, Tone tone) =>
        IsInteractive(output) ? $"\e[1;{(int)tone}m{text}\e[0m" : text;
}

/// <summary>The colour of a verdict. The values are ANSI colour codes.</summary>
internal enum Tone
{
    Bad = 31,
    Good = 32,
    Undecided = 33,
}
