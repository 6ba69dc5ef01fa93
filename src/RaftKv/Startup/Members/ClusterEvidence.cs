using RaftKv.Client;
using RaftKv.Maintenance;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>
/// The signs of a cluster that does not answer a <see cref="BlankMember"/>. Each forbids a founding, and ends some time
/// after its cause, so that an operator who founds again on purpose only has to stop the old nodes.
/// </summary>
/// <param name="listener">Notes the callers.</param>
/// <param name="named">The addresses of the other initial members.</param>
/// <param name="time">The member's clock.</param>
/// <param name="lifetime">How long a sign outlasts its cause.</param>
internal sealed class ClusterEvidence(BlankServer listener, string[] named, TimeProvider time, TimeSpan lifetime)
{
    private readonly SortedDictionary<string, long> _startingAt = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _refusedAt = new(StringComparer.Ordinal);

    public bool ForbidsFounding => Callers.Any() || _refusedAt.Count > 0;

    /// <summary>Other founders call before their first election, too. That alone is no sign of a cluster.</summary>
    private IEnumerable<string> Callers => listener.BoundCallers.Union(listener.Callers.Except(named));

    /// <summary>The named members that last answered that they start. One that has died since may have data.</summary>
    /// <remarks>
    /// They are not part of <see cref="ForbidsFounding"/>. A member answers with that as its own start, so two members
    /// without data would wait for each other for ever.
    /// </remarks>
    public IReadOnlyCollection<string> Starting => _startingAt.Keys;

    /// <summary>Takes a round of answers. A closed port or connection is no refusal.</summary>
    public void Update(IEnumerable<ServerAnswer> answers)
    {
        listener.ForgetCallersAfter(lifetime);
        foreach (var (address, status, failure) in answers.Where(answer => named.Contains(answer.Address)))
        {
            if (failure is ClerkRefusedException)
                _refusedAt[address] = time.GetTimestamp();
            else if (status is not null || HasExpired(_refusedAt, address))
                _refusedAt.Remove(address);

            if (status is { IsStarting: true })
                _startingAt[address] = time.GetTimestamp();
            else if (status is not null || HasExpired(_startingAt, address))
                _startingAt.Remove(address);
        }
    }

    public string Describe()
    {
        var calls = Callers.Select(address => $"{address} takes it for a member");
        var refusals = _refusedAt.Keys.Select(address => $"{address} refuses its questions");
        return string.Join(", and ", calls.Concat(refusals));
    }

    private bool HasExpired(SortedDictionary<string, long> signs, string address) =>
        signs.TryGetValue(address, out var at) && time.GetElapsedTime(at) > lifetime;
}
