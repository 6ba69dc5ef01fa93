using RaftKv.Node.Commands;

namespace RaftKv.Sim.Visitor;

/// <summary>Runs commands of <c>raftkv</c> in this process.</summary>
internal static class CommandLine
{
    /// <summary>Runs the main method of <c>raftkv</c>, with all that it does to its process.</summary>
    public static int RunMain(string command) =>
        (int)typeof(NodeCommandLine).Assembly.EntryPoint!.Invoke(null, [Words(command)])!;

    /// <summary>Runs a command that must succeed.</summary>
    /// <returns>Its output.</returns>
    public static async Task<string> RunAsync(string command, CancellationToken cancellationToken = default)
    {
        var (code, output) = await TryAsync(command, cancellationToken);
        Promise.Require(code == 0, $"`{command}` ends with exit code {code}: {output}");
        return output;
    }

    /// <summary>Runs a command that may fail.</summary>
    public static async Task<(int ExitCode, string Output)> TryAsync(
        string command, CancellationToken cancellationToken = default)
    {
        await using var output = new StringWriter();
        var code = await NodeCommandLine.RunAsync(Words(command), output, output, cancellationToken);
        return (code, $"{output}".ReplaceLineEndings(" "));
    }

    private static string[] Words(string command) => command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
