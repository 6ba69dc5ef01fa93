using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Tells when a deployment may go on. The simulator knows no readiness probe of a service, so it watches .NET's host,
/// the sockets, and the responses that others get.
/// </summary>
internal sealed class Readiness(SimWorld world, ServedRequests requests)
{
    /// <summary>The longest wait for a sign that a correct program need not give.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(1);

    private readonly HashSet<ProgramProcess> _serving = [];
    private readonly HashSet<(ProgramProcess Process, string Route)> _refusals = [];
    private readonly HashSet<(ProgramProcess Process, string Route)> _passedProbes = [];

    /// <summary>Whether a process of any service warms up. The client may wait for it.</summary>
    public bool IsAnyWarmingUp => _refusals.Any(refusal => IsWarmingUp(refusal.Process));

    /// <summary>Returns whether .NET's host has started, or a program without one listens.</summary>
    public static bool HasSignalledStart(ProgramProcess process) => process.GenericHosts.Count == 0
        ? process.Sockets.HasListened
        : process.GenericHosts.Exists(GenericHost.HasStarted) && !process.GenericHosts.Exists(GenericHost.IsStarting);

    /// <summary>
    /// Returns whether a process is past its start. One that migrates before it builds its host looks like a plain
    /// worker, so the earlier processes of the copy tell whether a signal is to be expected.
    /// </summary>
    public static bool HasStarted(ProgramProcess process)
    {
        if (process.GenericHosts.Exists(GenericHost.IsStarting))
            return false;
        if (HasSignalledStart(process) || !process.Host.Processes.Exists(HasSignalledStart))
            return true;
        return process.Scheduler.NowTicks - process.StartTicks > LongestWait.Ticks && !process.Start.IsDatabaseAway;
    }

    /// <summary>Returns whether a copy looks like a server of ASP.NET Core, whose requests can be seen.</summary>
    public static bool TakesRequests(ProgramHost copy) =>
        copy.Processes.Exists(process => process.GenericHosts.Count > 0 && process.Sockets.HasListened);

    public bool HasServed(ProgramHost copy) => copy.Processes.Exists(_serving.Contains);

    public bool HasOpenRequest(ProgramHost copy) =>
        requests.Open.Any(request => request.Process.Host == copy && !request.HasResponseStarted);

    /// <summary>Returns whether a young process answers with server errors, and has served only probes.</summary>
    public bool IsWarmingUp(ProgramProcess process) =>
        !process.HasEnded && world.Scheduler.NowTicks - process.StartTicks < LongestWait.Ticks
        && _refusals.Any(refusal => refusal.Process == process);

    public void Notice(ServedRequest request)
    {
        var process = request.Process;
        if (_serving.Contains(process))
            return;
        if (request.Status >= 500 && !_passedProbes.Contains((process, request.Route)))
        {
            _refusals.Add((process, request.Route));
        }
        else if (request is { IsServed: true, IsProbe: true })
        {
            _passedProbes.Add((process, request.Route));
            _refusals.Remove((process, request.Route));
        }
        else if (request.IsServed)
        {
            _serving.Add(process);
            _refusals.RemoveWhere(refusal => refusal.Process == process);
        }
    }
}
