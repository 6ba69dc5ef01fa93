using System.Text.Json;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Guesses scripts that could stand for the faults of a failed run, from the requests that were under way when each
/// fault struck. <see cref="ScriptSearch"/> tries them.
/// </summary>
internal sealed class ScriptCandidates
{
    private const int MostIncidents = 4;
    private const int RequestsPerIncident = 3;
    private const int MostCandidates = 24;

    /// <summary>A scripted delay exceeds the harmful one, so that it outlasts a change of timing.</summary>
    private static readonly TimeSpan _extraDelay = TimeSpan.FromSeconds(5);

    private readonly ProgramOptions _options;
    private readonly List<(Exchange Exchange, FaultScript Script)> _requests = [];
    private readonly Dictionary<SimConnection, string> _lastWords = [];

    public ScriptCandidates(ProgramOptions options, Exchanges exchanges)
    {
        _options = options;
        exchanges.Requested += (exchange, _) => Notice(exchange);
    }

    /// <returns>Each script as JSON. The most likely ones come first, and those that count requests last.</returns>
    public string[] For(IReadOnlyCollection<TraceLine> trace)
    {
        var faults = trace.Where(line => line.Incident is not null
                && line.Kind is TraceKind.Crash or TraceKind.Pause or TraceKind.Fault or TraceKind.Partition
                    or TraceKind.CutOff)
            .DistinctBy(line => line.Incident).TakeLast(MostIncidents).Reverse();
        var counted = faults.SelectMany(fault => ScriptsOf(fault, trace).Index()).OrderBy(each => each.Index)
            .Select(each => each.Item).ToArray();
        var plain = counted.Select(script => script with { Skip = 0 }).Distinct().Take(MostCandidates * 2 / 3);
        var chosen = plain.Concat(counted).Distinct().Take(MostCandidates);
        return [.. chosen.Select(script => JsonSerializer.Serialize(script, WorkerRequest.Json))];
    }

    private static TimeSpan DelayOf(TraceLine fault, IEnumerable<TraceLine> trace)
    {
        // The line of a late message has its delay. Other faults end with a later line.
        var ticks = fault is { Kind: TraceKind.Fault, Second: > TimeSpan.TicksPerMillisecond }
            ? fault.Second
            : trace.Last(line => line.Incident == fault.Incident).TimeTicks - fault.TimeTicks;
        return TimeSpan.FromSeconds(Math.Min(ticks / TimeSpan.TicksPerSecond, 600)) + _extraDelay;
    }

    private IEnumerable<FaultScript> ScriptsOf(TraceLine fault, IReadOnlyCollection<TraceLine> trace)
    {
        var nearest = _requests
            .Where(each => fault.Node is null || fault.Node == each.Exchange.Sender.Name
                || fault.Node == each.Exchange.Receiver.Name)
            .OrderBy(each => Math.Min(
                Math.Abs(each.Exchange.ArrivalTicks - fault.TimeTicks),
                Math.Abs((each.Exchange.AnswerTicks ?? each.Exchange.ArrivalTicks) - fault.TimeTicks)))
            .DistinctBy(each => each.Script).Take(RequestsPerIncident);
        foreach (var (exchange, lost) in nearest)
        {
            var skip = _requests.TakeWhile(each => each.Exchange != exchange).Count(each => each.Script == lost);
            var script = lost with { Skip = skip };
            var like = fault is { Kind: TraceKind.Crash, Node: { } host } && _options.ServiceOf(host) is { } victim
                ? script with { Effect = ScriptEffect.Crash, Victim = victim.Name }
                : script with { Effect = ScriptEffect.Delay, Delay = DelayOf(fault, trace) };
            yield return script;
            yield return like with { HitsAnswer = exchange.ArrivalTicks < fault.TimeTicks };
            yield return like with { HitsAnswer = exchange.ArrivalTicks >= fault.TimeTicks };
            yield return script with { HitsAnswer = false };
        }
    }

    private void Notice(Exchange request)
    {
        var (sender, receiver) = (_options.ServiceOf(request.Sender.Name), _options.ServiceOf(request.Receiver.Name));
        var words = RequestWords.Of(request.Text);
        // The conditions of a test ask its databases all the time.
        var isCondition = sender is null && _options.Properties.Count > 0
            && receiver is { Kind: not ServiceKind.Program };
        if (!request.IsToServer || words.Length == 0 || isCondition)
            return;
        var to = receiver?.Name ?? (_options.Apis is [var api] ? api.Host : request.Receiver.Name);
        _requests.Add((request, new FaultScript(ScriptEffect.Lose, HitsAnswer: true, to, words)
        {
            From = sender?.Name ?? request.Sender.Name,
            After = words == "COMMIT" ? _lastWords.GetValueOrDefault(request.Connection) : null,
        }));
        _lastWords[request.Connection] = words;
    }
}
