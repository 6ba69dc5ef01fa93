using System.ComponentModel;
using System.Diagnostics;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A terminal sends Ctrl+C to the simulator and to all its workers.</summary>
public sealed class InterruptTests
{
    [ProgramFact]
    public async Task A_signal_that_meets_a_starting_worker_does_not_fail_its_seed()
    {
        var mark = $"{Guid.NewGuid():N}"; // is part of the worker's command line
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), new ProgramOptions
        {
            Program = SampleRunTests.ProgramOf("samples/WebService/Orders"),
            Nodes = 1,
            Environment = Variables.With(Variables.None, "Mark", mark),
            Faults = FaultKinds.None,
            Duration = TimeSpan.FromSeconds(1),
        });
        var run = Task.Run(() => worker.Run(1));
        string? id = null;
        while (id is null && !run.IsCompleted)
            id = Directory.EnumerateDirectories("/proc").Where(HasMark).Select(Path.GetFileName).FirstOrDefault();

        Assert.NotNull(id);
        using (var process = Process.GetProcessById(int.Parse(id)))
            process.Signal(System.Runtime.InteropServices.PosixSignal.SIGTERM);

        var signalled = await run;
        Assert.Equal(worker.Run(1).TraceHash, signalled.TraceHash);

        bool HasMark(string folder)
        {
            try
            {
                return File.ReadAllText($"{folder}/cmdline").Contains(mark, StringComparison.Ordinal);
            }
            catch (Exception other) when (other is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }
    }

    [ProgramFact]
    public async Task A_worker_that_waits_for_a_debugger_ends_with_its_parent()
    {
        using var directory = new TemporaryDirectory();
        var options = new ProgramOptions { Program = SampleRunTests.ProgramOf("samples/WebService/Orders"), Nodes = 1 };
        ScheduleFile.Of(options.ScheduleOf(1), SeedResult.Broken(1, "any"), []).Write(directory.File("run.json"));
        using var parent = Process.Start(new ProcessStartInfo(
            "dotnet", [Repository.ProgramOf("RaftKv.Sim"), "debug", directory.File("run.json")])
        {
            RedirectStandardOutput = true,
        })!;
        var words = (await parent.StandardOutput.ReadLineAsync())!.Split(' ', '.');
        using var worker = Process.GetProcessById(int.Parse(words[Array.IndexOf(words, "process") + 1]));
        try
        {
            await Task.Delay(TimeSpan.FromSeconds(1)); // a worker that has no request yet ends anyway
            Assert.False(worker.HasExited);
            parent.Kill();
            await Eventually.HoldsAsync("the worker ends", () => worker.HasExited);
        }
        finally
        {
            worker.Kill();
        }
    }

    [ProgramFact]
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
