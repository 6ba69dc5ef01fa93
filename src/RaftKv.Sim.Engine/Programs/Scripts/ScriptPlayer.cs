using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Waits for the request of one <see cref="FaultScript"/> in one seed, and then strikes.</summary>
internal sealed class ScriptPlayer
{
    private const int MostExamples = 16;

    private readonly FaultScript _script;
    private readonly HostContext _context;
    private readonly Action<SimNode> _restart;
    private readonly HashSet<SimConnection> _prepared = [];
    private readonly List<string> _examples = [];
    private Exchange? _chosen;
    private int _fitting;
    private bool _hasFired;
    private bool _hasMoreExamples;
    private bool _lacksEarlier;

    /// <param name="script">The script.</param>
    /// <param name="context">The seed.</param>
    /// <param name="exchanges">Its messages.</param>
    /// <param name="restart">Starts a host again, unless it runs or must stay down.</param>
    public ScriptPlayer(FaultScript script, HostContext context, Exchanges exchanges, Action<SimNode> restart)
    {
        (_script, _context, _restart) = (script, context, restart);
        exchanges.Requested += NoticeRequest;
        exchanges.Answered += (exchange, packet) =>
        {
            if (exchange == _chosen && !_hasFired)
                Strike(exchange, packet);
        };
    }

    /// <summary>Whether the fault has struck, and if not, what has passed instead.</summary>
    public Expectation Outcome => new($"{_script}", this switch
    {
        { _hasFired: true } => null,
        { _chosen: not null } => "the request has got no answer",
        { _fitting: > 0 } => $"it skips {_script.Skip} requests, and only {_fitting} have fitted",
        { _examples.Count: 0 } => $"{_script.To} has got no readable request{FromText}",
        _ when _lacksEarlier => $"no such request has come after \"{_script.After}\" on its connection. {Examples}",
        _ => $"no request has fitted. {Examples}",
    });

    private SimWorld World => _context.World;

    /// <summary>The requests come in the order of their last use, so a start's own ones go first.</summary>
    private string Examples =>
        $"{_script.To} has got these{FromText}{(_hasMoreExamples ? ", and others" : "")}: "
        + string.Join("; ", _examples);

    private string FromText => _script.From is { } sender ? $" from {sender}" : "";

    private bool Is(SimNode host, string name) =>
        host.Name == name || _context.Options.ServiceOf(host.Name)?.Name == name;

    private void NoticeRequest(Exchange request, Packet packet)
    {
        // The client's process serves the outside APIs.
        var isReceiver = _context.Options.Apis.Any(api => api.Host == _script.To)
            ? request is { Receiver.Name: "client", IsToServer: true }
            : Is(request.Receiver, _script.To);
        if (_chosen is not null || !isReceiver || (_script.From is { } sender && !Is(request.Sender, sender)))
            return;
        if (request.IsToServer && RequestWords.Of(request.Text) is { Length: > 0 } words)
            AddExample(words);
        if (_script.After is { } earlier && request.Contains(earlier, packet))
            _prepared.Add(request.Connection);
        if (!request.Contains(_script.Containing, packet))
            return;
        _lacksEarlier = _script.After is not null && !_prepared.Remove(request.Connection);
        if (_lacksEarlier || _fitting++ < _script.Skip)
            return;
        _chosen = request;
        if (!_script.HitsAnswer)
            Strike(request, packet);
    }

    private void AddExample(string words)
    {
        _examples.Remove(words);
        _examples.Add(words);
        if (_examples.Count <= MostExamples)
            return;
        _examples.RemoveAt(0);
        _hasMoreExamples = true;
    }

    private void Strike(Exchange request, Packet packet)
    {
        _hasFired = true;
        World.Scheduler.Record(
            null, TraceKind.Fault, request.Receiver.Index, request.Sender.Index,
            $"{_script} strikes; {request.Sender} has sent {request.Receiver} {request.Text}");
        Action strike = _script.Effect switch
        {
            ScriptEffect.Lose => () => packet.Target.BreakBefore(packet),
            ScriptEffect.Delay => () => packet.Target.Tcp?.Delay(_script.Delay!.Value),
            ScriptEffect.Crash => () => Crash(request),
        };
        strike();
    }

    private void Crash(Exchange request)
    {
        var named = World.Nodes.Where(host => Is(host, _script.Victim!)).ToArray();
        var victim = named.Contains(request.Receiver) ? request.Receiver
            : named.Contains(request.Sender) ? request.Sender
            : named[0];
        victim.Crash(isPowerLoss: false);
        World.After(ProgramHost.RestartDelay, () => _restart(victim));
    }
}
