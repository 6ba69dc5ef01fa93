namespace RaftKv.Sim.Programs;

/// <summary>
/// Tells a standby from a start that hangs. Both wait for a lock, or do not listen. A new copy is a standby if the
/// previous build never gets past the same wait when it is restarted in its place. The <see cref="ControlRuns"/> find
/// that out for each wait that a seed has met, and then run the seed again.
/// </summary>
internal sealed class Standbys(ProgramOptions options, IReadOnlyList<PostgresHost> databases)
{
    private readonly SortedSet<string> _usual = new(options.UsualFailures ?? [], StringComparer.Ordinal);
    private readonly SortedSet<string> _unexplained = new(StringComparer.Ordinal);

    /// <summary>The lock for which each starting process waited at the last look.</summary>
    private readonly Dictionary<ProgramProcess, string> _locks = [];

    /// <summary>Whether this is a control run of the previous build, whose endless waits are the usual ones.</summary>
    private bool IsControl => options.OnlyBuild == BuildAge.Previous;

    /// <summary>Looks whether the copy that a deployment starts waits for a lock.</summary>
    public void Look(Deployment deployment)
    {
        if (deployment is not { IsReplacing: true, Awaited: { NextBuild: null, Running: { } process } copy })
            return;
        var locks =
            from database in databases
            from session in database.Waiters
            where session.ClientName == copy.Node.Name
            select $"{database.Node.Name} {database.Control.AwaitedLockOf(session.Pid)}";
        if (locks.FirstOrDefault() is { } awaited)
            _locks[process] = $"{deployment.Service.Name} waits for the lock {awaited}";
        else
            _locks.Remove(process);
    }

    /// <summary>Returns whether a copy waits for a lock for which the previous build waits, too.</summary>
    public bool IsStandby(ProgramHost copy) => LockOf(copy) is { } wait && IsUsual(wait);

    /// <summary>Returns whether the previous build, too, does not listen again when it is restarted.</summary>
    public bool MayStaySilent(ServiceOptions service) => IsUsual(SilenceOf(service));

    /// <summary>In a control run, accepts what keeps a deployment from going on.</summary>
    /// <returns>Whether there was anything new to accept.</returns>
    public bool Accept(Deployment stuck)
    {
        if (!IsControl || !stuck.IsReplacing)
            return false;
        var before = _usual.Count;
        if (LockOf(stuck.Awaited!) is { } wait)
            _usual.Add(wait);
        if (stuck.IsSilent)
            _usual.Add(SilenceOf(stuck.Service));
        return _usual.Count > before;
    }

    public SeedResult AddTo(SeedResult result) => IsControl
        ? result with { SymptomKinds = [.. result.SymptomKinds, .. _usual] }
        : result with { UnexplainedWaits = [.. _unexplained] };

    private static string SilenceOf(ServiceOptions service) => $"{service.Name} does not listen";

    private string? LockOf(ProgramHost copy) =>
        copy is { NextBuild: null, Running: { } process } ? _locks.GetValueOrDefault(process) : null;

    private bool IsUsual(string wait)
    {
        if (_usual.Contains(wait))
            return true;
        _unexplained.Add(wait);
        return false;
    }
}
