using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace RaftKv.Node.Startup;

/// <summary>
/// A node in its own process, started as <c>serve</c> of this program. This process holds the node's standard input
/// open. The node stops when that ends, so it never outlives its launcher.
/// </summary>
internal sealed class NodeProcess : IDisposable
{
    private readonly Process _process;
    private bool _isPaused;

    private NodeProcess(Process process) => _process = process;

    public bool HasEnded => _process.HasExited;

    /// <summary>Whether <see cref="SetPaused"/> has frozen the process.</summary>
    public bool IsPaused => _isPaused && !HasEnded;

    /// <summary>The process id.</summary>
    public int Id => _process.Id;

    /// <summary>The command that starts this program: its file, the dotnet tool <c>raftkv</c>, or dotnet.</summary>
    public static IReadOnlyList<string> Program { get; } =
        Path.GetFileName(Environment.ProcessPath) is { } file
            && (!RuntimeFeature.IsDynamicCodeSupported || file.StartsWith("RaftKv.Node", StringComparison.Ordinal)
                || file.StartsWith("raftkv", StringComparison.Ordinal))
            ? [Environment.ProcessPath!]
            : ["dotnet", Path.Combine(AppContext.BaseDirectory, "RaftKv.Node.dll")];

    /// <summary>Starts a node.</summary>
    /// <param name="configFile">The file with the node's options.</param>
    /// <param name="log">Receives each line that the node prints, on any thread.</param>
    /// <param name="joins"><see langword="true"/> for a new node that waits to be added.</param>
    /// <param name="variables">Environment variables for the node, in addition to those of this process.</param>
    /// <param name="program">The command that starts the node's program, if it is another than this one.</param>
    public static NodeProcess Start(
        string configFile,
        Action<string> log,
        bool joins = false,
        IReadOnlyDictionary<string, string>? variables = null,
        IReadOnlyList<string>? program = null)
    {
        program ??= Program;
        string[] arguments =
        [
            .. program.Skip(1), "serve", "--config", configFile, "--until-end-of-input",
            .. joins ? ["--join"] : Array.Empty<string>(),
        ];
        var start = new ProcessStartInfo(program[0], arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardOutputEncoding = Encoding.UTF8,
            StandardErrorEncoding = Encoding.UTF8,
        };
        foreach (var (name, value) in variables ?? new Dictionary<string, string>())
            start.Environment[name] = value;
        var process = new Process { StartInfo = start };
        process.OutputDataReceived += (_, line) => Forward(line);
        process.ErrorDataReceived += (_, line) => Forward(line);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return new NodeProcess(process);

        void Forward(DataReceivedEventArgs line)
        {
            if (line.Data is { } text)
                log(text);
        }
    }

    /// <summary>Waits until the process has ended and all its output has been passed on.</summary>
    /// <returns>How the process ended, as text for the user.</returns>
    public async Task<string> WaitAsync()
    {
        await _process.WaitForExitAsync();
        return _process.WaitForExitStatus() switch
        {
            // Process.Kill gives this code on Windows.
            { ExitCode: -1 } => "was killed",
            { Signal: not null, ExitCode: 128 + 9 } => "was killed (SIGKILL)",
            { Signal: { } signal } => $"was ended by signal {signal}",
            var status => $"ended with exit code {status.ExitCode}",
        };
    }

    /// <summary>Asks the node to stop in order.</summary>
    public void RequestStop()
    {
        if (IsPaused)
            SetPaused(false);
        _process.StandardInput.Close();
    }

    /// <summary>Freezes the process with SIGSTOP, or lets it go on with SIGCONT. Windows has neither.</summary>
    public void SetPaused(bool isPaused)
    {
        // .NET has no name for SIGSTOP.
        var stop = (PosixSignal)(OperatingSystem.IsLinux() ? 19 : 17);
        if (!OperatingSystem.IsWindows() && _process.Signal(isPaused ? stop : PosixSignal.SIGCONT))
            _isPaused = isPaused;
    }

    /// <summary>Kills the process if it still runs, and waits until its port and its directory are free.</summary>
    public Task KillAsync()
    {
        _process.Kill();
        return _process.WaitForExitAsync();
    }

    /// <summary>Kills the process if it still runs, and waits until its port and its directory are free.</summary>
    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
            _process.WaitForExit();
        }

        _process.Dispose();
    }
}
