namespace RaftKv.Sim;

/// <summary>The terminal of the user who waits for a run.</summary>
internal static class UserTerminal
{
    /// <summary>Writes to the terminal itself, because test runners hold back the output of a running test.</summary>
    public static void WriteLine(string line)
    {
        try
        {
            using var device = File.Open("/dev/tty", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            using var terminal = new StreamWriter(device);
            terminal.WriteLine(line);
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine(line);
        }
    }
}
