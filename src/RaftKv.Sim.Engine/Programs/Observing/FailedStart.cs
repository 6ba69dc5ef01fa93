namespace RaftKv.Sim.Programs;

/// <summary>
/// The exception that has kept a process's generic host from starting. Many programs catch it in <c>Main</c>, log it
/// and end, and their exit code does not tell a bug from a SIGTERM. It counts only when the process ends, because the
/// program may try again.
/// </summary>
internal sealed class FailedStart(ProgramProcess process)
{
    private (Exception Exception, long Ticks)? _lastThrown;
    private Exception? _failure;
    private int _startedBefore;
    private bool _precedesSigterm;

    private int StartedHosts => process.GenericHosts.Count(GenericHost.HasStarted);

    /// <summary>Notes any exception of the process.</summary>
    public void Thrown(Exception thrown)
    {
        if (process.GenericHosts.Count == 0 || process.GenericHosts.Exists(GenericHost.IsRunning))
            return;
        _lastThrown = (thrown, process.Scheduler.NowTicks);
        // The same catch block gets the cancellation of a host that SIGTERM stops.
        var isCancelled = process.Signals.IsTerminating && ProcessSignals.IsCancellation(thrown);
        if (GenericHost.HasPassed(thrown, "StartAsync") || (isCancelled && GenericHost.HasPassed(thrown, "StopAsync")))
            Keep(thrown);
    }

    /// <summary>
    /// Notes a fatal line in the log. The host does not see a failure between <c>Build</c> and <c>Run</c>, such as that
    /// of a migration. Only this line tells it from an exception that a job has handled.
    /// </summary>
    public void LoggedFatal()
    {
        var isUnexplained = _failure is null && StartedHosts == 0;
        if (isUnexplained && _lastThrown is var (thrown, ticks) && ticks == process.Scheduler.NowTicks)
            Keep(thrown);
    }

    /// <summary>Returns the exception for which the process ends now; null: there is none.</summary>
    /// <param name="obeysSigterm">Whether it ends in order after SIGTERM, perhaps between two attempts.</param>
    public Exception? CauseOfExit(bool obeysSigterm) =>
        StartedHosts > _startedBefore || (obeysSigterm && _precedesSigterm) ? null : _failure;

    private void Keep(Exception failure)
    {
        _failure = failure;
        _startedBefore = StartedHosts;
        _precedesSigterm = !process.Signals.IsTerminating;
    }
}
