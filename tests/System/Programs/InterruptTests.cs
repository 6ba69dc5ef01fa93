using System.ComponentModel;
using System.Diagnostics;
using RaftKv.Scenarios.Documents;
using Xunit;

namespace RaftKv.Scenarios.Programs;

/// <summary>A terminal sends Ctrl+C to the simulator and to all its workers.</summary>
public sealed class InterruptTests
{
    [Fact]
    public async Task Ctrl_C_does_not_fail_the_seed_that_a_worker_runs()
    {
        // The sweep gets its own process group, and does not inherit that a background job ignores SIGINT.
        using var sweep = Process.Start(new ProcessStartInfo("env",
        [
            "--default-signal=INT", "setsid", "dotnet", Repository.ProgramOf("RaftKv.Sim"),
            "sweep", "--program", "--seeds", "1..1000", "--jobs", "1", "--reports", "0",
        ])
        {
            RedirectStandardOutput = true,
        })!;
        try
        {
            var output = sweep.StandardOutput.ReadToEndAsync();
            await Eventually.HoldsAsync("a worker runs seeds", () => Process.GetProcesses().Any(IsBusyWorker));

            using (var kill = Process.Start("kill", ["-s", "INT", "--", $"-{sweep.Id}"]))
                await kill.WaitForExitAsync();

            await Eventually.HoldsAsync("the sweep ends", () => sweep.HasExited);
            Assert.Contains("UNDECIDED: interrupted", await output, StringComparison.Ordinal);
        }
        finally
        {
            sweep.Kill(entireProcessTree: true);
        }

        // The processes that build the server program are in the same session, and end at any time.
        bool IsBusyWorker(Process process)
        {
            try
            {
                return process.SessionId == sweep.Id && process.TotalProcessorTime > TimeSpan.FromSeconds(2)
                    && File.ReadAllText($"/proc/{process.Id}/cmdline")
                        .Contains("RaftKv.Sim.Engine.dll", StringComparison.Ordinal);
            }
            catch (Exception ended) when (ended is IOException or InvalidOperationException or Win32Exception)
            {
                return false;
            }
        }
    }
}
