using System.ComponentModel;
using System.Diagnostics;
using System.Threading.Channels;
using RaftKv.Client;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Startup;

namespace RaftKv.Node.Commands;

/// <summary>Runs the COMMAND of <c>client lock</c>, so that it never runs without the lock.</summary>
internal sealed class LockedJob
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Process _main;
    private readonly JobGuard _guard;

    // The processes that must end: the main one until it has, and those that it had started when a signal came.
    private readonly HashSet<JobProcess> _processes = [];
    private readonly JobProcess? _mainProcess;

    // The last signal that the main process has got, but the others have not.
    private int? _pendingSignal;

    private LockedJob(Process main, JobGuard guard)
    {
        _main = main;
        _guard = guard;
        _mainProcess = JobProcess.Find(main.Id);
        if (_mainProcess is not null)
            Add(_mainProcess);
    }

    /// <summary>Runs a job to its end. It passes signals on, and kills the job if the lock is lost.</summary>
    /// <param name="words">The program and its arguments.</param>
    /// <param name="held">The lock.</param>
    /// <param name="signals">The signals that this process gets.</param>
    /// <param name="cancellationToken">Keeps the job from starting.</param>
    /// <returns>The job's exit code.</returns>
    public static async Task<int> RunAsync(
        string[] words, ClerkLock held, ChannelReader<int> signals, CancellationToken cancellationToken)
    {
        using var guard = await JobGuard.StartAsync(cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
        if (!held.IsHeld)
            return ExitCode.Failed;
        using var main = Start(words, held.Token, guard);
        await new LockedJob(main, guard).WaitAsync(signals, held);
        return main.ExitCode;
    }

    private static Process Start(string[] words, long token, JobGuard guard)
    {
        var start = new ProcessStartInfo(words[0], words[1..]);
        start.Environment["FENCING_TOKEN"] = $"{token}";
        guard.Mark(start);
        // The program must not inherit the settings that this process has made for itself.
        start.Environment.Remove("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS");
        PrivateFiles.EndForWholeProcess();
        try
        {
            return ShellStart.Run(start);
        }
        catch (Exception failure) when (failure is Win32Exception or InvalidOperationException)
        {
            throw new UsageException($"COMMAND cannot be started. {failure.Message}");
        }
    }

    private async Task WaitAsync(ChannelReader<int> signals, ClerkLock held)
    {
        var lost = held.Lost;
        var exit = _main.WaitForExitAsync(CancellationToken.None);
        var signal = signals.WaitToReadAsync(lost).AsTask();
        while (!lost.IsCancellationRequested && !HasEnded())
        {
            // Only the end of a child is reported.
            await Task.WhenAny(signal, exit.IsCompleted ? Task.Delay(_pollInterval, lost) : exit);
            if (signals.TryRead(out var number))
                PassOn(number);
            if (signal.IsCompleted)
                signal = signals.WaitToReadAsync(lost).AsTask();
        }

        if (lost.IsCancellationRequested)
            End(held);
        await exit;
    }

    /// <summary>
    /// Lets the job clean up while the lease surely lives, and kills what is left. Only Linux finds the children of a
    /// process that has died of SIGTERM.
    /// </summary>
    private void End(ClerkLock held)
    {
        if (OperatingSystem.IsLinux() && held.TimeToStop > TimeSpan.Zero)
        {
            PassOn(StopSignals.Terminate);
            // A timer would wait for the thread pool, and the kill must not be late.
            while (!HasEnded() && held.TimeToStop > _pollInterval)
                Thread.Sleep(_pollInterval);
        }

        _guard.KillJob(_processes);
    }

    private void PassOn(int signal)
    {
        foreach (var descendant in JobProcess.DescendantsOf(_processes.Where(process => process.IsRunning)))
            Add(descendant);
        // Many programs take a second Ctrl+C for the order to skip their cleanup.
        if (signal is StopSignals.Interrupt or StopSignals.Quit && JobProcess.SharesTerminal)
            return;
        _pendingSignal = signal;
        if (!_main.HasExited)
            _mainProcess?.Signal(signal);
    }

    /// <summary>
    /// Whether nothing of the job runs. A shell dies of a signal without telling its children, so they get it now. A
    /// program that stops its children in order has done so by then.
    /// </summary>
    private bool HasEnded()
    {
        if (!_main.HasExited)
            return false;
        _processes.RemoveWhere(process => process == _mainProcess || !process.IsRunning);
        if (_pendingSignal is { } signal)
        {
            foreach (var descendant in JobProcess.DescendantsOf(_processes))
                Add(descendant);
            foreach (var process in _processes)
                process.Signal(signal);
        }

        _pendingSignal = null;
        return _processes.Count == 0;
    }

    private void Add(JobProcess process)
    {
        if (_processes.Add(process))
            _guard.Add(process.Id);
    }
}
