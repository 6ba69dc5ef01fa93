using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftKv.Fixtures.Processes;

/// <summary>A running program and its output. The process ends with this object.</summary>
internal sealed class ChildProcess : IDisposable
{
    private readonly Process _process = new();
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly Action<string> _print;
    private TimeSpan _cpuTime;

    /// <param name="command">The program and its arguments.</param>
    /// <param name="variables">Further environment variables.</param>
    /// <param name="print">Gets each line on any thread, in place of <see cref="Lines"/>.</param>
    public ChildProcess(
        IReadOnlyList<string> command,
        IEnumerable<KeyValuePair<string, string>>? variables = null,
        Action<string>? print = null)
    {
        _print = print ?? _lines.Enqueue;
        _process.StartInfo = new ProcessStartInfo(command[0], command.Skip(1))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        if (OperatingSystem.IsLinux() || OperatingSystem.IsWindows())
            _process.StartInfo.KillOnParentExit = true;
        foreach (var (name, value) in variables ?? [])
            _process.StartInfo.Environment[name] = value;
        _process.OutputDataReceived += OnLine;
        _process.ErrorDataReceived += OnLine;
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public int ExitCode => _process.ExitCode;

    /// <summary>The standard output and the standard error so far.</summary>
    public string[] Lines => _lines.ToArray();

    public long ResidentBytes => Refreshed().WorkingSet64;

    public long PeakResidentBytes => Refreshed().PeakWorkingSet64;

    /// <summary>The CPU time. After the end of the process, it is the last one that was read.</summary>
    public TimeSpan CpuTime
    {
        get
        {
            try
            {
                _cpuTime = Refreshed().TotalProcessorTime;
            }
            catch (Exception failure) when (failure is InvalidOperationException or Win32Exception)
            {
                // The process has ended.
            }

            return _cpuTime;
        }
    }

    /// <summary>Runs a program to its end.</summary>
    /// <exception cref="IOException">It has failed.</exception>
    public static async Task RunAsync(params IReadOnlyList<string> command)
    {
        var result = await Process.RunAndCaptureTextAsync(command[0], [.. command.Skip(1)]);
        var output = result.StandardOutput + result.StandardError;
        if (result.ExitStatus.ExitCode is not 0 and var code)
            throw new IOException($"{string.Join(' ', command)} has ended with code {code}:\n{output}");
    }

    /// <summary>Sends a signal, unless the process has ended. Needs Unix.</summary>
    public void Signal(PosixSignal signal) => _process.Signal(signal);

    /// <summary>Stops the process for now. <see cref="PosixSignal"/> has no name for SIGSTOP.</summary>
    public void Pause() => Signal((PosixSignal)(OperatingSystem.IsLinux() ? 19 : 17));

    /// <summary>Ends a <see cref="Pause"/>. Needs Unix.</summary>
    public void Resume()
    {
        if (!OperatingSystem.IsWindows())
            Signal(PosixSignal.SIGCONT);
    }

    public void Kill() => _process.Kill();

    /// <summary>Waits for the end of the process and of its output.</summary>
    public Task WaitForExitAsync() => _process.WaitForExitAsync();

    /// <summary>Kills the process, and waits until it has released its files and ports.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private Process Refreshed()
    {
        _process.Refresh();
        return _process;
    }

    private void OnLine(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is { } text)
            _print(text);
    }
}
