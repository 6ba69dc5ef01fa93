using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Explains a lack of progress by what the servers have done since the repair.</summary>
internal sealed class StuckServers
{
    private readonly List<ProgramHost> _servers;
    private readonly Scheduler _scheduler;
    private readonly FailedResponses _responses = new();
    private readonly long _repairTicks;
    private readonly long _messagesAtRepair;

    /// <summary>Begins to watch, at the moment of the repair.</summary>
    public StuckServers(List<ProgramHost> servers, Scheduler scheduler, ServedRequests requests)
    {
        (_servers, _scheduler, _repairTicks) = (servers, scheduler, scheduler.NowTicks);
        _messagesAtRepair = Messages;
        requests.Ended += _responses.Add;
        // The errors of a server that stays down may say why it has ended.
        foreach (var server in servers.Where(server => !server.HasEnded))
            server.Errors.Clear();
    }

    /// <summary>True if a server still repeats an error in the second half of the wait.</summary>
    public bool KeepsFailing => RecurringErrors.Any();

    /// <summary>True if an error or a response that no overload causes still recurs then, such as status 401.</summary>
    public bool IsExplained => RecurringErrors.Any(error => !LogLine.SuggestsOverload(error.Text))
        || (_responses.MostRepeated is { Count: > 1, MayBeOverload: false } failure && IsRecent(failure.LastTicks));

    /// <summary>True if no server is down, or has restarted since the repair.</summary>
    public bool AllKeptRunning => _servers.TrueForAll(server => EndOf(server) is null);

    /// <summary>True if there are servers, and the network has delivered a message since the repair.</summary>
    public bool HasTraffic => Messages > _messagesAtRepair;

    private IEnumerable<LoggedErrors.Error> RecurringErrors => _servers.Select(server => server.Errors.MostRepeated())
        .OfType<LoggedErrors.Error>().Where(error => error.Count > 1 && IsRecent(error.LastTicks));

    private long Messages => _servers is [var any, ..] ? any.World.Network.MessageCount : 0;

    /// <summary>Names the most repeated failed response, the servers that have ended, and their errors.</summary>
    public IEnumerable<string> Describe() =>
        _servers.Select(EndOf).Concat(_servers.Select(ErrorOf)).Prepend(FailedResponse()).OfType<string>();

    private static string Times(long count) => count == 1 ? "once" : $"{count} times";

    private static string? ErrorOf(ProgramHost server)
    {
        if (server.Errors.MostRepeated() is not { } error)
            return null;
        var times = server.HasEnded ? Times(error.Count) : $"{Times(error.Count)} since the repair";
        return $"{server.Node} has logged this {times}, last at {Seconds.Moment(error.LastTicks)}: {error.Text}";
    }

    private bool IsRecent(long ticks) => ticks > (_repairTicks + _scheduler.NowTicks) / 2;

    private string? FailedResponse() => _responses.MostRepeated is { Count: > 1 } failure
        ? $"this request has failed {failure.Count} times since the repair, last at "
            + $"{Seconds.Moment(failure.LastTicks)}: {failure.Text}"
        : null;

    private string? EndOf(ProgramHost server)
    {
        if (server.HasEnded)
            return $"{server.Node} has ended, and stays down; its last output: {OneLine.Of(server.LastOutput)}";
        var restarts = server.Processes.Count(process => process.StartTicks > _repairTicks);
        return restarts == 0 ? null : $"{server.Node} has ended and started again {Times(restarts)} since the repair.";
    }
}
