using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>A program in a terminal of 100 columns, which util-linux's <c>script</c> provides.</summary>
internal sealed partial class PseudoTerminal : IDisposable
{
    private readonly Process _script;
    private readonly StringBuilder _output = new();
    private readonly Task _reading;

    /// <param name="noColor">The value of <c>NO_COLOR</c>.</param>
    /// <param name="command">The program and its arguments, none with an apostrophe.</param>
    public PseudoTerminal(string noColor, params string[] command)
    {
        var line = $"stty cols 100 rows 40; exec {string.Join(' ', command.Select(word => $"'{word}'"))}";
        _script = Process.Start(new ProcessStartInfo("script", ["--quiet", "--return", "--command", line, "/dev/null"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            StandardOutputEncoding = Encoding.UTF8,
            Environment =
            {
                ["TERM"] = "xterm",
                ["NO_COLOR"] = noColor,
                ["SHELL"] = "/bin/sh",
                ["LC_ALL"] = "C.UTF-8",
            },
        })!;
        _reading = ReadAsync();
    }

    /// <summary>The output since the last keys, with its escape sequences.</summary>
    public string Output
    {
        get
        {
            lock (_output)
                return $"{_output}";
        }
    }

    public void Type(string keys)
    {
        lock (_output)
            _output.Clear();
        _script.StandardInput.Write(keys);
    }

    /// <summary>Waits until the text without escape sequences matches a pattern.</summary>
    public async Task<Match> ShowsAsync(string pattern)
    {
        Match Find() => Regex.Match(EscapeSequence().Replace(Output, ""), pattern);
        await Eventually.HoldsAsync($"the terminal shows '{pattern}'", () => _reading.IsCompleted || Find().Success);
        Assert.True(Find().Success, $"The program has ended without '{pattern}':\n{Output}");
        return Find();
    }

    public async Task<int> ExitCodeAsync()
    {
        await Eventually.HoldsAsync("the program ends", () => _script.HasExited);
        await _reading;
        return _script.ExitCode;
    }

    public void Dispose()
    {
        _script.Kill(entireProcessTree: true);
        _script.WaitForExit();
        _script.Dispose();
    }

    private async Task ReadAsync()
    {
        var buffer = new char[4096];
        while (await _script.StandardOutput.ReadAsync(buffer) is > 0 and var count)
        {
            lock (_output)
                _output.Append(buffer, 0, count);
        }
    }

    [GeneratedRegex(@"\e(\[[0-9;?]*[A-Za-z]|=)")]
    private static partial Regex EscapeSequence();
}

/// <summary>A test that needs a <see cref="PseudoTerminal"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class TerminalFactAttribute : FactAttribute
{
    public TerminalFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = OperatingSystem.IsLinux() && File.Exists("/usr/bin/script") ? null : "This test needs Linux's script.";
}
