using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>A process of the program, started like a user would.</summary>
internal sealed partial class ProgramProcess : IDisposable
{
    private readonly ChildProcess _process;

    public ProgramProcess(params string[] arguments)
        : this(NodeProcess.Program, arguments)
    {
    }

    /// <summary>Starts another program than <c>raftkv</c>.</summary>
    public ProgramProcess(IReadOnlyList<string> program, string[] arguments) =>
        _process = new([.. program, .. arguments]);

    /// <summary>Starts the program with further environment variables.</summary>
    public ProgramProcess(Dictionary<string, string> variables, params string[] arguments) =>
        _process = new([.. NodeProcess.Program, .. arguments], variables);

    public int Id => _process.Id;

    /// <summary>The output so far.</summary>
    public string Output => string.Concat(_process.Lines.Select(line => line + '\n'));

    /// <summary>The process ids that a launcher has printed last, by node.</summary>
    public Dictionary<int, int> Nodes => NodeLine().Matches(Output)
        .GroupBy(match => int.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)).ToDictionary(
            node => node.Key, node => int.Parse(node.Last().Groups[2].ValueSpan, CultureInfo.InvariantCulture));

    /// <summary>Waits for a text. Fails at once, with the output, if the program ends without it.</summary>
    public async Task PrintsAsync(string text)
    {
        bool HasPrinted() => Output.Contains(text, StringComparison.Ordinal);
        await Eventually.HoldsAsync($"the program prints '{text}'", () => HasPrinted() || _process.HasExited);
        if (HasPrinted())
            return;
        await _process.WaitForExitAsync();
        Assert.True(HasPrinted(), $"The program ended with {_process.ExitCode} before it printed '{text}':\n{Output}");
    }

    public void Kill() => _process.Kill();

    /// <summary>
    /// Sends SIGTERM and waits for the end. SIGINT would not work, because background processes of a shell ignore it,
    /// and so do their children.
    /// </summary>
    public async Task<int> EndAsync()
    {
        _process.Signal(PosixSignal.SIGTERM);
        return await ExitCodeAsync();
    }

    public async Task<int> ExitCodeAsync()
    {
        await Eventually.HoldsAsync("the program ends", () => _process.HasExited);
        await _process.WaitForExitAsync();
        return _process.ExitCode;
    }

    public static bool IsRunning(int processId)
    {
        try
        {
            using var process = Process.GetProcessById(processId);
            return !process.HasExited;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        _process.Dispose();
        // Nodes end when their launcher closes their standard input. Until then, they use their directory.
        var nodes = Nodes.Values;
        Eventually.HoldsAsync("the nodes end", () => !nodes.Any(IsRunning)).GetAwaiter().GetResult();
    }

    [GeneratedRegex(@"^node(\d+) .* process (\d+)$", RegexOptions.Multiline)]
    private static partial Regex NodeLine();
}
