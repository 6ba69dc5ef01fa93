using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Explains a lack of progress by what the servers have done since the repair.</summary>
internal sealed class StuckServers
{
    private readonly List<ProgramHost> _servers;
    private readonly Scheduler _scheduler;
    private readonly long _repairTicks;
    private readonly long _messagesAtRepair;

    /// <summary>Begins to watch, at the moment of the repair.</summary>
    public StuckServers(List<ProgramHost> servers, Scheduler scheduler)
    {
        (_servers, _scheduler, _repairTicks) = (servers, scheduler, scheduler.NowTicks);
        _messagesAtRepair = Messages;
        // The errors of a server that stays down may say why it has ended.
        foreach (var server in servers.Where(server => !server.HasEnded))
            server.Errors.Clear();
    }

    /// <summary>True if a server still repeats an error in the second half of the wait.</summary>
    public bool KeepsFailing => _servers.Exists(server => server.Errors.MostRepeated() is { Count: > 1 } error
        && error.LastTicks > (_repairTicks + _scheduler.NowTicks) / 2);

    /// <summary>True if no server is down, or has restarted since the repair.</summary>
    public bool AllKeptRunning => _servers.TrueForAll(server => EndOf(server) is null);

    /// <summary>True if there are servers, and the network has delivered a message since the repair.</summary>
    public bool HasTraffic => Messages > _messagesAtRepair;

    private long Messages => _servers is [var any, ..] ? any.World.Network.MessageCount : 0;

    /// <summary>Names the servers that have ended, and then each server's most repeated error.</summary>
    public IEnumerable<string> Describe() => _servers.Select(EndOf).Concat(_servers.Select(ErrorOf)).OfType<string>();

    private static string Times(long count) => count == 1 ? "once" : $"{count} times";

    private static string? ErrorOf(ProgramHost server)
    {
        if (server.Errors.MostRepeated() is not { } error)
            return null;
        var times = server.HasEnded ? Times(error.Count) : $"{Times(error.Count)} since the repair";
        return $"{server.Node} has logged this {times}, last at {Seconds.Moment(error.LastTicks)}: {error.Text}";
    }

    private string? EndOf(ProgramHost server)
    {
        if (server.HasEnded)
            return $"{server.Node} has ended, and stays down; its last output: {OneLine.Of(server.LastOutput)}";
        var restarts = server.Processes.Count(process => process.StartTicks > _repairTicks);
        return restarts == 0 ? null : $"{server.Node} has ended and started again {Times(restarts)} since the repair.";
    }
}
