using System.Text;
using RaftKv.Node.Startup;
using Spectre.Console;

namespace RaftKv.Node.Commands;

/// <summary>Reads a password: from a terminal without an echo, or else as one line of standard input.</summary>
internal static class PasswordInput
{
    public static string Read(string user) => Ask($"Password of {user}:");

    /// <summary>A terminal asks twice, because nobody sees a typing error.</summary>
    public static string ReadNew(string user)
    {
        var password = Ask($"New password of {user}:");
        if (!Console.IsInputRedirected && Ask("The same again:") != password)
            throw new UsageException("The two passwords differ. Nothing has changed.");
        return password;
    }

    private static string Ask(string question)
    {
        var password = Console.IsInputRedirected ? ReadLine() : Prompt(question);
        if (string.IsNullOrEmpty(password))
            throw new UsageException("Standard input has no password. Give each one on a line of its own.");
        if (password.Contains('\uFFFD', StringComparison.Ordinal))
            throw new UsageException("The password is not UTF-8.");
        return password;
    }

    /// <summary>Reads no further than the line, because a value or a job may need the rest of the input.</summary>
    private static string ReadLine()
    {
        using var input = Console.OpenStandardInput();
        var line = new List<byte>();
        while (input.ReadByte() is >= 0 and not '\n' and var next)
            line.Add((byte)next);
        return Encoding.UTF8.GetString([.. line]).TrimStart('\uFEFF').TrimEnd('\r');
    }

    private static string Prompt(string question)
    {
        var terminal = AnsiConsole.Create(
            new() { Out = new AnsiConsoleOutput(Console.Error), Interactive = InteractionSupport.Yes });
        return terminal.Prompt(new TextPrompt<string>(Markup.Escape(EscapedText.Of(question))).Secret(mask: null));
    }
}
