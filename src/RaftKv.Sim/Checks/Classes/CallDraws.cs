using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Checks;

/// <summary>Draws the calls of a test, and keeps their results for later draws.</summary>
internal sealed class CallDraws(ClassUnderTest tested) : IDecisions
{
    /// <summary>Most draws take one of this many latest results, because those are still valid.</summary>
    private const int Recent = 3;

    private readonly List<(string Method, object Value)> _results = [];
    private IDecisions? _choose;

    public int Choose(string site, int exclusiveMax) => _choose!.Choose(site, exclusiveMax);

    public ulong Bits(string site) => _choose!.Bits(site);

    /// <param name="choose">The choices.</param>
    /// <param name="position">The position among the test's calls; null: any.</param>
    /// <returns>Null if the call needs a result that no call has returned yet.</returns>
    public KvRequest? Draw(IDecisions choose, int? position = null)
    {
        _choose = choose;
        try
        {
            return tested.Calls[position ?? choose.Choose("call", tested.Calls.Count)].Draw(this);
        }
        catch (NoResultException)
        {
            return null;
        }
    }

    public void Returned(KvRequest call, in KvResult result)
    {
        var method = tested.Class.Find(call.Key);
        if (result is { Succeeded: true, Value: not null } && method?.ValueOf(result, tested.Class.Rules) is { } value)
            _results.Add((method.Info.Name, value));
    }

    public T Earlier<T>(string? method)
    {
        var fitting = _results.FindAll(one => one.Value is T && (method is null || one.Method == method));
        if (fitting.Count == 0)
            throw new NoResultException();
        var among = Choose("any result", 4) == 0 ? fitting.Count : Math.Min(fitting.Count, Recent);
        return (T)fitting[^(1 + Choose("result", among))].Value;
    }

    private sealed class NoResultException : InvalidOperationException;
}
