namespace RaftKv.Sim.Programs;

/// <summary>Counts the responses with an error status, by route and status.</summary>
internal sealed class FailedResponses
{
    private readonly OrderedDictionary<(string Route, int Status), Failure> _kinds = [];

    /// <summary>Among equals, the latest is the one that a gateway has passed on to the client.</summary>
    public Failure? MostRepeated => _kinds.Values.MaxBy(failure => (failure.Count, failure.LastTicks));

    public void Add(ServedRequest request)
    {
        if (request.Status is < 400 or ServedRequest.Abandoned)
            return;
        var kind = (request.Route, request.Status);
        var before = _kinds.GetValueOrDefault(kind)?.Count ?? 0;
        var text = $"on {request.Process.Host.Node}, {request.Name} got status {request.Status}";
        _kinds[kind] = new Failure(text, MayBeOverload(request), before + 1, request.Process.Scheduler.NowTicks);
    }

    /// <summary>No overload explains the rejection of a request, or an exception that is no outage.</summary>
    private static bool MayBeOverload(ServedRequest request) => request.Exception is { } thrown
        ? Outages.Explain(thrown) || LogLine.SuggestsOverload($"{thrown.GetType().Name}: {thrown.Message}")
        : request.Status is >= 500 or 408 or 429;

    /// <summary>A failure, with the text and the time of its last repetition.</summary>
    internal sealed record Failure(string Text, bool MayBeOverload, long Count, long LastTicks);
}
