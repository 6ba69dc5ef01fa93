using System.Text;

namespace RaftKv.Terminals;

/// <summary>
/// Makes the console's text UTF-8. By default, .NET uses the code page of Windows' console or the character set of
/// <c>LANG</c>, and writes a question mark for each character that those lack.
/// </summary>
internal static class Utf8Console
{
    private static readonly UTF8Encoding _utf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>Call this before the first use of the console.</summary>
    public static void Use()
    {
        if (Console.OutputEncoding.CodePage == _utf8.CodePage && !OperatingSystem.IsWindows())
            return;
        if (!Console.IsOutputRedirected || !Console.IsErrorRedirected)
            SwitchTerminal();
        if (Console.IsOutputRedirected)
            Console.SetOut(WriterTo(Console.OpenStandardOutput()));
        if (Console.IsErrorRedirected)
            Console.SetError(WriterTo(Console.OpenStandardError()));
        if (Console.IsInputRedirected)
            Console.SetIn(new StreamReader(Console.OpenStandardInput(), _utf8));
    }

    /// <summary>On Windows, the code page belongs to the window, so the shell must get its own back.</summary>
    private static void SwitchTerminal()
    {
        var former = Console.OutputEncoding;
        Console.OutputEncoding = _utf8;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Console.OutputEncoding = former;
    }

    private static StreamWriter WriterTo(Stream stream) => new(stream, _utf8) { AutoFlush = true };
}
