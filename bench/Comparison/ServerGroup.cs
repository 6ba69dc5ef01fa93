using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace RaftKv.Bench.Comparison;

/// <summary>Server processes on this machine, with a temporary directory. Both end with this object.</summary>
internal sealed class ServerGroup : IDisposable
{
    private readonly List<Process> _processes = [];
    private TimeSpan _cpuOfKilled;

    /// <summary>The directory of their data and logs.</summary>
    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("raftkv-compare-").FullName;

    /// <summary>The CPU time that the servers have used.</summary>
    public TimeSpan Cpu =>
        _cpuOfKilled + TimeSpan.FromTicks(Running().Sum(process => process.TotalProcessorTime.Ticks));

    public IEnumerable<int> ProcessIds => _processes.Select(process => process.Id);

    /// <summary>The memory of all servers in megabytes.</summary>
    public double Megabytes => Running().Sum(process => process.WorkingSet64) / 1e6;

    /// <summary>Finds free ports of this machine.</summary>
    public static int[] FreePorts(int count)
    {
        var listeners = Enumerable.Range(0, count).Select(_ => new TcpListener(IPAddress.Loopback, 0)).ToArray();
        Array.ForEach(listeners, listener => listener.Start());
        int[] ports = [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        Array.ForEach(listeners, listener => listener.Dispose());
        return ports;
    }

    /// <summary>Starts a server. Its output goes to a file.</summary>
    /// <returns>Its number.</returns>
    public int Start(string program, params IEnumerable<string> arguments)
    {
        var process = Run(program, arguments);
        _processes.Add(process);
        return _processes.Count - 1;
    }

    /// <summary>Kills the running servers, and starts them again with new numbers.</summary>
    public void Restart()
    {
        foreach (var process in Running().ToList())
        {
            KillAndWait(_processes.IndexOf(process));
            Start(process.StartInfo.FileName, process.StartInfo.ArgumentList);
        }
    }

    /// <summary>The largest resident memory that a running server has had.</summary>
    public long PeakBytesOf(int number)
    {
        var process = _processes[number];
        process.Refresh();
        return process.HasExited
            ? throw new InvalidOperationException($"A server has ended with {process.ExitCode}.")
            : process.PeakWorkingSet64;
    }

    /// <summary>The output of a server so far.</summary>
    public string[] LogOf(int number)
    {
        lock (_processes)
            return File.Exists(LogPathOf(number)) ? File.ReadAllLines(LogPathOf(number)) : [];
    }

    /// <summary>Runs a program to its end.</summary>
    public async Task FinishAsync(string program, params IEnumerable<string> arguments)
    {
        using var process = Run(program, arguments);
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"{program} ended with {process.ExitCode}; see {Directory}.");
    }

    /// <summary>Kills one server.</summary>
    public void Kill(int number) => _processes[number].Kill();

    /// <summary>Kills one server, and waits until it has released its files and ports. Its CPU time stays.</summary>
    public void KillAndWait(int number)
    {
        _cpuOfKilled += _processes[number].TotalProcessorTime;
        Kill(number);
        _processes[number].WaitForExit();
    }

    /// <summary>Sends a signal, such as STOP, to one server.</summary>
    public void Signal(int number, string signal)
    {
        using var kill = Process.Start("sh", ["-c", $"kill -{signal} {_processes[number].Id}"]);
        kill.WaitForExit();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _processes.Clear();
        if (System.IO.Directory.Exists(Directory))
            System.IO.Directory.Delete(Directory, recursive: true);
    }

    private string LogPathOf(int number) =>
        Path.Combine(Directory, string.Create(CultureInfo.InvariantCulture, $"{number}.log"));

    private Process Run(string program, IEnumerable<string> arguments)
    {
        var log = LogPathOf(_processes.Count);
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        var process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => Keep(line.Data);
        process.ErrorDataReceived += (_, line) => Keep(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;

        void Keep(string? line)
        {
            lock (_processes)
                File.AppendAllText(log, line + "\n");
        }
    }

    private IEnumerable<Process> Running()
    {
        foreach (var process in _processes)
        {
            process.Refresh();
            if (!process.HasExited)
                yield return process;
        }
    }
}
