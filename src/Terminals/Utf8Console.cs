using System.Text;

namespace RaftKv.Terminals;

/// <summary>
/// Makes the console's text UTF-8. By default, .NET uses the code page of Windows' console or the character set of
/// <c>LANG</c>, and writes a question mark for each character that those lack.
/// </summary>
internal static class Utf8Console
{
    /// <summary>Call this before the first use of the console.</summary>
    public static void Use() =>
        Console.InputEncoding = Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
}
