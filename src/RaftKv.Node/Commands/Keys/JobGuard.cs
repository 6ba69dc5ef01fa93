using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>
/// A second process that kills the job of <c>client lock</c> if the first one dies, for example by SIGKILL. It reads
/// the ids of the job's processes from its input, which the system closes when the first process ends.
/// </summary>
/// <remarks>Linux's parent-death signal would not reach the job's own children, and other systems lack it.</remarks>
internal sealed partial class JobGuard : IDisposable
{
    /// <summary>The only argument with which this program runs as a guard.</summary>
    public const string Argument = "--guard-job-of-lock";

    private const string MarkVariable = "LOCK_GUARD";

    private readonly Process _process;
    private string? _mark;

    private JobGuard(Process process) => _process = process;

    /// <summary>Starts a guard, and waits until signals to the whole process group no longer end it.</summary>
    /// <exception cref="IOException">The guard does not start.</exception>
    public static async Task<JobGuard> StartAsync(CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(NodeProcess.Program[0], [.. NodeProcess.Program.Skip(1), Argument])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        JobGuard? guard = null;
        try
        {
            guard = new JobGuard(Process.Start(start)!);
            guard._mark = await guard._process.StandardOutput.ReadLineAsync(cancellationToken);
            return guard._mark is null
                ? throw new IOException("The process that guards COMMAND has ended at its start.")
                : guard;
        }
        catch (Win32Exception failure)
        {
            throw new IOException($"The process that guards COMMAND cannot be started. {failure.Message}", failure);
        }
        catch
        {
            guard?.Dispose();
            throw;
        }
    }

    /// <summary>The main method of the guard's process.</summary>
    public static int Run()
    {
        using var ignored = new StopSignals(_ => { });
        // SIGKILL for the whole group must spare the guard, because a part of the job may have left that group.
        if (OperatingSystem.IsLinux())
            _ = SetProcessGroup(0, 0);
        var mark = Guid.NewGuid().ToString("N");
        Console.WriteLine(mark);
        var processes = new List<JobProcess>();
        while (Console.ReadLine() is { } line)
        {
            if (int.TryParse(line, CultureInfo.InvariantCulture, out var id) && JobProcess.Find(id) is { } process)
                processes.Add(process);
        }

        JobKiller.Kill(processes.Union(ProcessesWith(mark)));
        return ExitCode.Good;
    }

    /// <summary>Marks the environment of a job, so that the guard can find it from its first moment.</summary>
    public void Mark(ProcessStartInfo job) => job.Environment[MarkVariable] = _mark;

    /// <summary>Kills the job from the first process.</summary>
    public void KillJob(IEnumerable<JobProcess> known) => JobKiller.Kill(known.Union(ProcessesWith(_mark!)));

    /// <summary>Tells the guard of a process of the job.</summary>
    public void Add(int processId)
    {
        try
        {
            _process.StandardInput.WriteLine(processId.ToString(CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            // Somebody has killed the guard. This process still looks after the job.
        }
    }

    /// <summary>Ends the guard, without an effect on the job.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    /// <summary>
    /// Finds a job whose id was not sent yet, and children whose parents have ended. A daemon is meant to outlast the
    /// job that has started it.
    /// </summary>
    private static IEnumerable<JobProcess> ProcessesWith(string mark) =>
        JobProcess.WithVariable(MarkVariable, mark).Where(process => !process.IsDaemon);

    [LibraryImport("libc", EntryPoint = "setpgid")]
    private static partial int SetProcessGroup(int process, int group);
}
