using System.Diagnostics;
using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>A command of the real <c>etcdctl</c>.</summary>
internal sealed class Etcdctl : IDisposable
{
    private readonly Process _process = new();
    private readonly List<string> _lines = [];

    public Etcdctl(string endpoints, string input, params string[] arguments)
    {
        _process.StartInfo = new ProcessStartInfo("etcdctl", ["--endpoints", endpoints, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["ETCDCTL_API"] = "3" },
        };
        _process.OutputDataReceived += (_, line) => Add(line.Data);
        _process.ErrorDataReceived += (_, line) => Add(line.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        _process.StandardInput.Write(input);
        _process.StandardInput.Close();
    }

    /// <summary>Why tests with etcdctl are skipped; <see langword="null"/> if it is installed.</summary>
    public static string? Missing { get; } =
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Any(directory => File.Exists(Path.Combine(directory, "etcdctl")))
            ? null
            : "etcdctl is not installed. Debian and Ubuntu have it in the package etcd-client.";

    /// <summary>The output of the program, without its log.</summary>
    public string Output
    {
        get
        {
            lock (_lines)
                return string.Concat(_lines.Select(line => $"{line}\n"));
        }
    }

    /// <summary>Runs a command to its end.</summary>
    public static async Task<string> RunAsync(string endpoints, string input, params string[] arguments)
    {
        using var command = new Etcdctl(endpoints, input, arguments);
        await command._process.WaitForExitAsync();
        return command.Output;
    }

    public Task PrintsAsync(string text) => Eventually.HoldsAsync(
        $"etcdctl prints '{text}'", () =>
        {
            var hasEnded = _process.HasExited;
            if (hasEnded)
                _process.WaitForExit();
            var hasPrinted = Output.Contains(text, StringComparison.Ordinal);
            Assert.True(hasPrinted || !hasEnded, $"etcdctl has ended without '{text}':\n{Output}");
            return hasPrinted;
        });

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }

    private void Add(string? line)
    {
        if (line is null || line.StartsWith("{\"level\":", StringComparison.Ordinal))
            return;
        lock (_lines)
            _lines.Add(line);
    }
}

/// <summary>A test that needs <c>etcdctl</c>; skipped where that is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class EtcdctlFactAttribute : FactAttribute
{
    public EtcdctlFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = Etcdctl.Missing;
}
